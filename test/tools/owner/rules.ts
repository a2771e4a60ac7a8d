/**
 * What must hold at each moment. The rules judge the machine, and do not look into the owner's code.
 * `settled.ts` says what must hold in the end.
 */
import type { Millis } from '../../../src/lib/ids.ts';
import type { Ending } from '../simulation/ledger.ts';
import type { Process } from './agents.ts';
import type { LoneOwner } from './lone-owner.ts';
import { editionOf, GROUP, keyOf, NODE } from './resources.ts';

export const RULES = {
  /** The name of the simulation's checker, which works the lease out from the grants. */
  lease: 'no action after its lease',
  guarded: 'the guardian can undo whatever runs',
  proof: 'a failed application starts only after a proof of its storage',
  downgrade: 'no older program starts on data that a newer one has had',
  unmount: 'no mount stops gracefully below an application',
  spared: 'an optional resource harms no critical one',
  settled: 'the group settles',
} as const;

/** A new guardian gets its lists sooner than this. */
export const LOOK_EVERY_MS: Millis = 500;

export class Rules {
  /** Only optional resources have trouble, so no critical application may end. */
  isSparing = false;
  /** The resources that some definition has called optional. */
  readonly everOptional = new Set<string>();
  readonly #owner: LoneOwner;
  /** The applications that have failed since the storage's last proof began, by name. */
  readonly #doubted = new Map<string, Process>();
  /** By application: the newest edition that has run on the disk. */
  readonly #editions = new Map<string, number>();
  readonly #watches = new Map<string, AbortSignal>();
  /** What no guardian knew at the last look. */
  #unguarded: readonly string[] = [];

  constructor(owner: LoneOwner) {
    this.#owner = owner;
  }

  /** The applications that are alive. */
  get processes(): readonly Process[] {
    const all = [...(this.#owner.node.kernel?.applications.values() ?? [])] as Process[];
    return all.filter(({ isAlive }) => isAlive);
  }

  watches(resource: string, signal: AbortSignal): void {
    this.#watches.set(resource, signal);
  }

  isWatched(resource: string): boolean {
    return this.#watches.get(resource)?.aborted === false;
  }

  /** Returns the function to call when the proof has succeeded. It covers only the failures before it began. */
  beginProof(): () => void {
    const covered = [...this.#doubted];
    return () => {
      for (const [name, process] of covered)
        if (this.#doubted.get(name) === process) this.#doubted.delete(name);
    };
  }

  applicationStarts({ definition, usesDisk }: Process): void {
    const { name } = definition;
    this.#owner.score.note(NODE, `process of ${name} starts`);
    if (!usesDisk) return;
    if (this.#doubted.has(name)) this.#report('proof', name);
    const [edition, newest] = [editionOf(definition), this.#editions.get(name) ?? 0];
    if (edition < newest) this.#report('downgrade', `${name} ${edition} after ${newest}`);
    else this.#editions.set(name, edition);
  }

  applicationEnded(process: Process, how: Ending): void {
    const { name, critical } = process.definition;
    this.#owner.score.note(NODE, `process of ${name} has ${how}`);
    if (how !== 'stopped' && process.usesDisk) this.#doubted.set(name, process);
    if (this.isSparing && critical !== false) this.#report('spared', `${name} has ${how}`);
  }

  mountStops(): void {
    // The group waits only a short time for an optional process that outlives its kill.
    for (const { definition, usesDisk, hasSurvived } of this.processes)
      if (usesDisk && !(hasSurvived && this.everOptional.has(definition.name)))
        this.#report('unmount', definition.name);
  }

  /** Call it every `LOOK_EVERY_MS`. */
  look(): void {
    const owner = this.#owner;
    const { node } = owner;
    const { kernel } = node;
    if (kernel === null) return;
    // A daemon may hang in the middle of its kill of an optional process. P5 does not cover that process.
    const isExcused = ({ isBeingKilled, definition }: Process) =>
      isBeingKilled && this.everOptional.has(definition.name);
    for (const { isRunning, epoch } of this.processes.filter(
      (process) => isWithinReach(process) && !isExcused(process),
    ))
      if (isRunning) owner.acted(node, { what: 'append', group: GROUP, epoch });
    for (const [address, epoch] of kernel.addresses)
      if (kernel.answers(address)) owner.acted(node, { what: 'answer', group: GROUP, epoch });
    const unguarded = node.daemon?.guardian.isRunning === false ? [] : this.#findUnguarded();
    for (const key of unguarded) if (this.#unguarded.includes(key)) this.#report('guarded', key);
    this.#unguarded = unguarded;
  }

  #findUnguarded(): readonly string[] {
    const { kernel } = this.#owner.node;
    const steps = (kernel?.newestGuardian?.groups ?? []).flatMap(({ teardown }) => teardown);
    const guarded = steps.map((step) =>
      step.kind === 'block-address' ? step.address : 'path' in step ? step.path : '',
    );
    const running = [
      ...(kernel?.addresses.keys() ?? []),
      ...this.processes.filter(isWithinReach).map(({ definition }) => keyOf(definition.name)),
    ];
    return running.filter((key) => !guarded.includes(key));
  }

  #report(rule: keyof typeof RULES, detail: string): void {
    this.#owner.report(RULES[rule], NODE, detail);
  }
}

/** A process that has outlived a kill is left to the fence of its disk, or to an operator. */
function isWithinReach({ hasSurvived }: Process): boolean {
  return !hasSurvived;
}
