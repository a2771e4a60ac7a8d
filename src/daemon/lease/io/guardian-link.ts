/**
 * Translates between the driver and the guardian. It adds two things that the driver must not hold: the
 * secret of each epoch, and the teardown list, which comes from the agents.
 *
 * The guardian gets the list of a group (`register`) only when the list has changed.
 *
 * An inherited group keeps its secret. It also keeps its list until every agent has adopted its resource.
 */
import { z } from 'zod';
import { criticalIn, isOptionalOnStorage, nodeFenceOf } from '../../../cluster/critical.ts';
import type { ResourceClass, ResourceDefinition } from '../../../cluster/definition.ts';
import { needsFencedStorage } from '../../../cluster/dependencies.ts';
import { isPowerFence } from '../../../cluster/power-duty.ts';
import { hashOfSecret } from '../../../cluster/teardown-hash.ts';
import type { Freeze, FromGuardian, RegisteredGroup } from '../../../lease/guardian/messages.ts';
import type { LeaseEnd } from '../../../lease/node-lease.ts';
import type { GroupId, NodeId } from '../../../lib/ids.ts';
import { parseJson } from '../../../lib/json.ts';
import { valuesAt } from '../../../lib/map.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { STOP_WITHIN_MS } from '../../../owner/supervisor.ts';
import { completeFreezeOf } from '../../../resources/agent.ts';
import { classOf } from '../../../resources/manifests.ts';
import type { FreezeScope, GroupContext, GuardianOutput } from '../../effects.ts';
import type { OfKind, Ownership } from '../../events.ts';
import { type Handover, handoverSchema } from '../../owner/handover.ts';
import { LONGEST_LAPSE_MS } from '../../owner/lapse-rule.ts';
import type { Ports } from '../../world.ts';

type LinkPorts = Pick<Ports, 'agents' | 'secret' | 'post'> & {
  readonly guardian: Pick<Ports['guardian'], 'send'>;
  /** See `Executor.unfinishedWork`. */
  readonly unfinishedWork?: (group: GroupId) => Promise<unknown> | null;
  /** Called for each message of the guardian. */
  readonly heard?: () => void;
};

type Guarded = OfKind<GuardianOutput, 'guard'> & {
  readonly secret: string;
  /** The last deadlines that were sent, for a new guardian. */
  end: LeaseEnd;
  /** The grace that only `thawed` ends, for a new guardian. */
  grace: Pick<RegisteredGroup, 'graceEndMs'>;
  /** The list that the guardian has, as JSON. Null: it has none. */
  sentTeardown: string | null;
  /** `writtenSchema` as JSON. */
  handover: string | null;
  /** Null: the guardian tears the group down at the end of its lease. An inherited group has its own `freeze`. */
  freezes: FreezeScope | null;
  /** The resources that the handover calls down. They need no freeze. */
  idle: readonly string[];
};

/** `notes`: from the agent of each resource. */
const writtenSchema = z.object({
  handover: handoverSchema,
  notes: z.record(z.string(), z.unknown()),
});
type Inherited = RegisteredGroup & { readonly written: z.infer<typeof writtenSchema> | undefined };

/** `mustGo`, `mustFreeze`: the guardian was told so, and a new one must be told again. */
type Unadopted = { readonly list: RegisteredGroup; mustGo?: boolean; mustFreeze?: boolean };

/** What clients can see goes first. */
const TEARDOWN_ORDER: readonly ResourceClass[] = ['address', 'application', 'mount', 'disk'];
/** Before the first grant nothing is visible. Only the death of this process calls for a teardown. */
const UNLEASED: LeaseEnd = { serveUntilMs: 0, downByMs: Number.MAX_SAFE_INTEGER };

export class GuardianLink {
  readonly #ports: LinkPorts;
  readonly #guarded = new Map<GroupId, Guarded>();
  /** From the earlier guardian, until the group is adopted or down. */
  readonly #inherited = new Map<GroupId, Inherited>();
  /** Inherited groups that are neither adopted nor down. The agents may not know their resources. */
  readonly #unadopted = new Map<GroupId, Unadopted>();

  constructor(ports: LinkPorts) {
    this.#ports = ports;
  }

  perform(output: GuardianOutput): void {
    if (output.kind === 'guard') this.#guard(output);
    else if (output.kind === 'redefine') this.#redefine(output);
    else if (output.kind === 'renew') this.#renew(output);
    else if (output.kind === 'silence') this.#ports.guardian.send(output);
    else this.#change(output);
  }

  receive(message: FromGuardian): void {
    const { post, heard } = this.#ports;
    heard?.();
    switch (message.kind) {
      case 'ready':
        for (const registered of message.inherited ?? []) {
          // Another release may have written a format that this one cannot read.
          const written = writtenSchema.safeParse(parseJson(registered.handover ?? '')).data;
          this.#inherited.set(registered.group, { ...registered, written });
          this.#unadopted.set(registered.group, { list: registered });
        }
        break;
      case 'torn-down':
        this.#unadopted.delete(message.group);
        post({ kind: 'torn-down', group: message.group, epoch: message.epoch });
        break;
      case 'renewed':
        // The guardian takes no list while it tears an older epoch down.
        for (const guarded of valuesAt(this.#guarded, message.refused)) this.#sendList(guarded);
        post(message);
        break;
      case 'staying':
      case 'pong':
        break;
    }
  }

  /** Tells the driver of each group that it can adopt. The guardian tears the other ones down. */
  announceInherited(node: NodeId): void {
    for (const inherited of [...this.#inherited.values()]) {
      const { group, epoch, downByMs, graceEndMs, freeze, written } = inherited;
      const handover = written?.handover;
      // A renewal may have reached a frozen group, and its daemon has ended before the thaw.
      const serveUntilMs = graceEndMs === undefined ? inherited.serveUntilMs : 0;
      const can = freeze !== undefined && ({ canFreeze: true } as const);
      const grace = graceEndMs !== undefined && { graceEndMs };
      if (handover?.node === node)
        this.#ports.post({ kind: 'inherited', handover, serveUntilMs, downByMs, ...grace, ...can });
      else this.#tearDown({ group, epoch });
    }
  }

  /** What the agent of the earlier daemon has noted. */
  noteOf(group: GroupId, resource: string): unknown {
    return this.#inherited.get(group)?.written?.notes[resource];
  }

  /** The members' addresses have changed. */
  publishTo(publishTo: readonly string[]): void {
    for (const [group, guarded] of this.#guarded) {
      if (guarded.publishTo.join() === publishTo.join()) continue;
      const changed = { ...guarded, publishTo };
      this.#guarded.set(group, changed);
      this.#sendList(changed);
    }
  }

  /** A new guardian knows nothing, so it gets every list. It also repeats what only a guardian can do. */
  restarted(): void {
    for (const guarded of this.#guarded.values()) this.#sendList(guarded);
    const { guardian } = this.#ports;
    for (const { list, mustGo, mustFreeze } of this.#unadopted.values()) {
      if (mustFreeze && !mustGo) this.#freezeAgain(list);
      if (!mustGo) continue;
      const { handover: _, ...withoutHandover } = list;
      guardian.send(withoutHandover);
      guardian.send({ kind: 'tear-down', group: list.group, epoch: list.epoch });
    }
  }

  #freezeAgain({ group, epoch }: Ownership): void {
    const { guardian } = this.#ports;
    const downByMs = this.#find({ group, epoch })?.grace.graceEndMs;
    guardian.send({ kind: 'freeze', group, epoch });
    if (downByMs !== undefined)
      guardian.send({ kind: 'frozen', group, epoch, downByMs, awaitsThaw: true });
  }

  #tearDown({ group, epoch }: Ownership): void {
    const unadopted = this.#unadopted.get(group);
    if (unadopted?.list.epoch === epoch) unadopted.mustGo = true;
    this.#ports.guardian.send({ kind: 'tear-down', group, epoch });
  }

  #guard(output: OfKind<GuardianOutput, 'guard'>): void {
    const { group, epoch } = output.context;
    if (this.#inherited.get(group)?.epoch !== epoch) this.#forgetInherited(group);
    const inherited = this.#inherited.get(group);
    const { secret = this.#ports.secret(), handover = null } = inherited ?? {};
    const { publishTo } = inherited ?? output;
    const { serveUntilMs, downByMs } = inherited ?? UNLEASED;
    const end = { serveUntilMs, downByMs };
    const fresh = { grace: {}, sentTeardown: null, freezes: null, idle: [] };
    const guarded = { ...output, publishTo, secret, handover, end, ...fresh };
    this.#guarded.set(group, guarded);
    this.#sendList(guarded);
    const can = this.#canFreeze(output.context) && ({ canFreeze: true } as const);
    this.#ports.post({ kind: 'guarded', group, epoch, secretHash: hashOfSecret(secret), ...can });
  }

  /** The list keeps a removed or changed resource until it has stopped, because the context does. */
  #redefine({ context }: OfKind<GuardianOutput, 'redefine'>): void {
    const before = this.#find(context);
    if (before === undefined) return;
    const { group, epoch } = context;
    const guarded = { ...before, context };
    this.#guarded.set(group, guarded);
    this.#sendList(guarded);
    const canFreeze = this.#canFreeze(context);
    if (canFreeze === this.#canFreeze(before.context)) return;
    const secretHash = hashOfSecret(guarded.secret);
    if (canFreeze) this.#ports.post({ kind: 'guarded', group, epoch, secretHash, canFreeze });
    else this.#ports.post({ kind: 'unfreezable', group, epoch });
  }

  /** Volumes are left out, because their port passes the deadline on (`volume-deadlines.ts`). */
  #renew(output: OfKind<GuardianOutput, 'renew'>): void {
    const end = { serveUntilMs: output.serveUntilMs, downByMs: output.downByMs };
    const subjects = output.subjects.filter(([group, epoch]) => this.#find({ group, epoch }));
    const groups = subjects.map(([group]) => group);
    for (const guarded of valuesAt(this.#guarded, groups)) guarded.end = end;
    this.#ports.guardian.send({ ...output, subjects });
  }

  #change(output: Extract<GuardianOutput, Ownership>): void {
    const guarded = this.#find(output);
    if (guarded === undefined) return;
    switch (output.kind) {
      case 'update-teardown':
        this.#sendChangedList(guarded);
        return;
      case 'handover':
        this.#forgetInherited(output.group);
        guarded.handover = output.handover && this.#write(output.handover, guarded.context);
        guarded.freezes = output.freezes ?? null;
        guarded.idle = output.handover?.idle ?? [];
        this.#sendList(guarded);
        return;
      case 'freeze':
        this.#noteFreeze(output.group, true);
        break;
      case 'frozen':
        guarded.end = { ...guarded.end, serveUntilMs: 0 };
        if (output.awaitsThaw) guarded.grace = { graceEndMs: output.downByMs };
        else guarded.end = { ...guarded.end, downByMs: output.downByMs };
        // A restart would leave the group to a guardian that kills it, although it can stop gracefully.
        if (guarded.freezes && this.#freeze(guarded) === undefined)
          this.#ports.post({ kind: 'unfreezable', group: output.group, epoch: output.epoch });
        break;
      case 'thawed':
        guarded.grace = {};
        if (!this.#noteFreeze(output.group, false)) break;
        // Until the adoption is complete, a further daemon could not tell what is still frozen.
        guarded.handover = null;
        this.#sendList(guarded);
        break;
      case 'tear-down':
        guarded.handover = null;
        this.#tearDown(output);
        return;
      case 'unregister':
        this.#unregister(output);
        return;
    }
    this.#ports.guardian.send(output);
  }

  /** False: the group is adopted, or was never inherited. */
  #noteFreeze(group: GroupId, mustFreeze: boolean): boolean {
    const unadopted = this.#unadopted.get(group);
    if (unadopted !== undefined) unadopted.mustFreeze = mustFreeze;
    return unadopted !== undefined;
  }

  /** A start that has ignored its timeout may add its address when another node serves it. So the block must last. */
  #unregister(output: OfKind<GuardianOutput, 'unregister'>): void {
    const { guardian, unfinishedWork } = this.#ports;
    this.#guarded.delete(output.group);
    const work = unfinishedWork?.(output.group) ?? null;
    guardian.send(work === null ? output : { ...output, keepsBlocked: true });
    void work?.then(() => guardian.send(output));
  }

  #forgetInherited(group: GroupId): void {
    this.#inherited.delete(group);
    this.#unadopted.delete(group);
  }

  #sendList(guarded: Guarded): void {
    guarded.sentTeardown = null;
    this.#sendChangedList(guarded);
  }

  #sendChangedList(guarded: Guarded): void {
    const { end, grace, secret, publishTo, handover, context } = guarded;
    const { group, epoch } = context;
    const teardown = this.#inherited.get(group)?.teardown ?? this.#teardown(context);
    const text = JSON.stringify(teardown);
    if (text === guarded.sentTeardown) return;
    guarded.sentTeardown = text;
    const addresses = teardown.flatMap((item) =>
      item.kind === 'block-address' ? item.address : [],
    );
    const list = { addresses, teardown, secret, publishTo, ...(handover !== null && { handover }) };
    const freeze = guarded.freezes ? this.#freeze(guarded) : this.#inherited.get(group)?.freeze;
    const lapse = { ...grace, ...(freeze !== undefined && { freeze }) };
    this.#ports.guardian.send({ kind: 'register', group, epoch, ...end, ...lapse, ...list });
  }

  /** The proof of a teardown spares this machine a power fence, which would cost its other groups too. */
  #canFreeze({ resources }: GroupContext): boolean {
    const hasSteps = ({ type }: ResourceDefinition) =>
      this.#ports.agents.get(type)?.freezeSteps !== undefined;
    return (
      !resources.some(isPowerFence) && criticalIn(resources).filter(isApplication).every(hasSteps)
    );
  }

  #freeze({ context, idle, freezes }: Guarded): Freeze | undefined {
    const lists = criticalIn(context.resources)
      .filter((resource) => isApplication(resource) && !idle.includes(resource.name))
      .map((resource) => {
        const agent = this.#ports.agents.get(resource.type);
        if (freezes === 'completely') return completeFreezeOf(agent, resource, context);
        return agent?.freezeSteps?.(resource, context) ?? null;
      });
    if (lists.includes(null)) return undefined;
    return { steps: lists.flatMap((steps) => steps ?? []), forMs: LONGEST_LAPSE_MS };
  }

  #teardown(context: GroupContext): readonly Teardown[] {
    return TEARDOWN_ORDER.flatMap((wanted) =>
      context.resources
        .filter(({ type }) => classOf({ type }) === wanted)
        .flatMap((resource) => this.#stepsOf(resource, context, wanted)),
    );
  }

  /** Tells the guardian how long a step may take, and whether its failure calls for a reset. */
  #stepsOf(
    resource: ResourceDefinition,
    context: GroupContext,
    kind: ResourceClass,
  ): readonly Teardown[] {
    const steps = this.#ports.agents.get(resource.type)?.teardown(resource, context) ?? [];
    const { resources } = context;
    const isCritical = criticalIn(resources).includes(resource);
    // The packet filter silences an optional address. The proof still waits for it.
    const isFenced =
      !isCritical || (kind === 'application' && needsFencedStorage(resource, resources));
    const isOptional =
      !isCritical && kind === 'application' && nodeFenceOf(resource, resources) === undefined;
    // Such a command keeps the detached mount alive, and so this node ineligible.
    const limitMs = isOptionalOnStorage(resource, resources) ? STOP_WITHIN_MS.stopping : Infinity;
    return steps.map((step) => ({
      ...step,
      ...(step.kind === 'run-command' && {
        timeoutMs: Math.min(limitMs, step.timeoutMs ?? resource.stopTimeoutMs),
      }),
      ...(isFenced && { isFenced }),
      ...(isOptional && { isOptional }),
    }));
  }

  #write(handover: Handover, context: GroupContext): string {
    const notes = context.resources.map((resource) => [
      resource.name,
      this.#ports.agents.get(resource.type)?.note?.(resource, context),
    ]);
    return JSON.stringify({ handover, notes: Object.fromEntries(notes) });
  }

  #find({ group, epoch }: Ownership): Guarded | undefined {
    const guarded = this.#guarded.get(group);
    return guarded?.context.epoch === epoch ? guarded : undefined;
  }
}

function isApplication(resource: ResourceDefinition): boolean {
  return classOf(resource) === 'application';
}
