/**
 * The daemon as an operator sees it: the port `Daemon` of `operator/api/operator.ts`.
 *
 * A question reads the driver directly, and its answer says whether it may be stale (P8). An order
 * becomes a `command` event, and waits until the command is applied.
 */

import { dependentsOf } from '../../cluster/apply/edits.ts';
import { checkCommand } from '../../cluster/codec.ts';
import type { Command } from '../../cluster/command.ts';
import { servicesOf } from '../../cluster/data-past.ts';
import { namesOf } from '../../cluster/dependencies.ts';
import { faultOfNewNames, newDiskClaims } from '../../cluster/disk-names.ts';
import { formerDefinitions } from '../../cluster/edit.ts';
import { isTooNew } from '../../cluster/level.ts';
import { hasRedundantMirror } from '../../cluster/mirror.ts';
import { policyOf } from '../../cluster/policy.ts';
import {
  extensionOf,
  groupOf,
  lastHolderOf,
  memberOf,
  membersInOrder,
  revisionsOf,
} from '../../cluster/queries.ts';
import type { ClusterState, GroupState } from '../../cluster/state.ts';
import { volumeOf } from '../../cluster/volume-queries.ts';
import { type Change, changesFor, tryChanges } from '../../cluster/wanted/wanted.ts';
import { isWitnessAddress } from '../../cluster/witness-address.ts';
import type { News } from '../../daemon/effects.ts';
import { aliveIn } from '../../daemon/members/membership-reconciler.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import type { View } from '../../detector/view.ts';
import { HoldfastError, hasCode, isProblemCode } from '../../lib/error.ts';
import type { GroupId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { Turns } from '../../linux/turns.ts';
import { parseAddress } from '../../mesh/address.ts';
import type { Question } from '../../mesh/question.ts';
import { type JoinToken, oneTimeKey } from '../../mesh/wire/join-token.ts';
import { overruns } from '../../planner/budget.ts';
import { confirmOff } from '../../planner/confirm-off.ts';
import { vouchedFor } from '../../planner/extension.ts';
import { canRestart, canStart, canStop } from '../../planner/group-verbs.ts';
import { withTiedGroups } from '../../planner/neighbours.ts';
import { canMove } from '../../planner/planner.ts';
import { maxPreflightAgeMs } from '../../planner/planner-input.ts';
import { timelines } from '../../planner/timeline.ts';
import { canSetRole } from '../../planner/voters/change-role.ts';
import type {
  Answer,
  ClusterEvent,
  ClusterStatus,
  Daemon,
  InviteRequest,
} from '../api/operator.ts';
import { outagesByEpoch } from '../explain/periods.ts';
import type { Metrics } from '../metrics/metrics.ts';
import { tryEncryption } from '../status/encryption-trials.ts';
import { eventsOf } from '../status/observe.ts';
import { clusterStatus, groupsThatAreDown } from '../status/status.ts';
import { witnessStatus } from '../status/witness-status.ts';
import { changeInterconnect } from './interconnect-change.ts';
import { checkInterconnects, MirrorCommands } from './mirror-commands.ts';
import {
  checkBeforeDrain,
  holdersOfData,
  isHeard,
  type NextStart,
  whyNoNextStart,
} from './next-start.ts';
import {
  refuseBareTimeouts,
  refuseResourceRestart,
  refuseUnsafeChanges,
} from './unsafe-changes.ts';

export type OperatorViewOptions = {
  readonly metrics: Metrics;
  readonly version: string;
  /** Signs a token with the key of this node. */
  readonly issueToken: (token: JoinToken) => Promise<string>;
};

const READ_LIMIT_MS = 2_000;
const CONFIRM_LIMIT_MS = 5_000;
const COMMAND_LIMIT_MS = 10_000;
/** A group must stop before it is deleted. If it takes longer, the operator repeats the command. */
const STOP_LIMIT_MS = 12_000;
const MIRROR_ID_DIGITS = 24;
const UNCONFIRMED =
  'the command is not confirmed, but it may still take effect when quorum returns; see `holdfast history` then';
/** Each change is checked against all groups. Heartbeats get their turn after this many. */
export const TRIED_AT_ONCE = 32;
/** Each batch waits for a leader that is busy with the groups of the last one. */
const COMMITTED_AT_ONCE = 256;

export class OperatorView implements Daemon {
  readonly #runtime: Runtime;
  readonly #options: OperatorViewOptions;
  readonly #confirmedReads = new Turns();
  readonly #listeners = new Set<(event: ClusterEvent) => void>();
  readonly #mirrors = new MirrorCommands({
    currentState: () => this.#currentState(),
    ask: (node, question) => this.#ask(node, question),
    order: (command) => this.#order(command),
    redefine: (definition, by) => {
      const wanted = { groups: [definition], gone: [], capacities: {}, prune: false };
      return this.apply({ ...wanted, dryRun: false, yes: false }, by);
    },
    randomId: () => this.#runtime.world.secret().slice(-MIRROR_ID_DIGITS),
    pause: (ms) => this.#runtime.world.clock.after(ms),
  });

  constructor(runtime: Runtime, options: OperatorViewOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /** The status as this node sees it now. It asks no majority. */
  ownStatus(): ClusterStatus {
    return clusterStatus(this.#runtime, this.#options.version);
  }

  readonly status: Daemon['status'] = async ({ current }) => {
    const isConfirmed = current && (await this.#runtime.confirmRead(READ_LIMIT_MS));
    // One round of the majority confirms all waiting reads at once.
    if (current) await this.#confirmedReads.take();
    const data = this.ownStatus();
    return { ...this.#answer(data), stale: current ? !isConfirmed : !data.quorate };
  };

  readonly timelines: Daemon['timelines'] = async ({ group }) => {
    const outages = outagesByEpoch(this.#state.history);
    const all = timelines(this.#state.history, { volumes: true }).map((timeline) => {
      const definition = groupOf(this.#state, timeline.group)?.definition;
      const budgets = definition === undefined ? {} : policyOf(definition).budgetsMs;
      const outage = outages.get(timeline.epoch);
      return { ...timeline, ...(outage && { outage }), overruns: overruns(timeline, budgets) };
    });
    return this.#answer(group === null ? all : all.filter((entry) => entry.group === group));
  };

  readonly history: Daemon['history'] = async ({ limit }) =>
    this.#answer(this.#state.history.slice(-Math.max(0, limit)));

  readonly invitations: Daemon['invitations'] = async () => this.#answer(this.#state.invitations);

  readonly snapshot: Daemon['snapshot'] = async () =>
    this.#answer({
      state: { ...this.#state, history: [] },
      isWitnessWell: !witnessStatus(this.#runtime.driver, this.#view())?.problem,
      view: this.#view(),
      timeouts: this.#runtime.driver.config.timeouts,
      wallMs: this.#runtime.world.wallMs(),
    });

  readonly metrics: Daemon['metrics'] = async () => {
    const { data, appliedIndex } = await this.status({ current: false });
    return await this.#options.metrics.text(data, appliedIndex);
  };

  readonly move: Daemon['move'] = async ({ group, to, locationPreferenceMs }, by) => {
    const { driver, world } = this.#runtime;
    const about = { group, to: to ?? 'any' };
    const known = groupOf(this.#state, group);
    if (known !== null) await this.#requireNextStart(known, 'RESTART_UNSAFE');
    const state = this.#state;
    const view = driver.detection.view(world.clock.now(), withTiedGroups(state, group));
    const question = { state, view, maxPreflightAgeMs: maxPreflightAgeMs(driver.config) };
    const may = canMove(question, group, to);
    // A follower leaves eligibility to the leader, which may hear more nodes.
    if (!may.ok && (may.error.code !== 'NODE_NOT_ELIGIBLE' || driver.raft.role === 'leader')) {
      throw refusal(may.error, about);
    }
    const node = may.ok ? may.value : to;
    const { owner: from = null, epoch: expectedEpoch = 0 } = groupOf(state, group) ?? {};
    const release = { kind: 'release', group, expectedEpoch, reason: 'move', by } as const;
    const expiresAtMs = world.wallMs() + locationPreferenceMs;
    const stays = node !== null && locationPreferenceMs > 0;
    const preference = stays ? { locationPreference: { node, expiresAtMs } } : {};
    try {
      // A named node gets ready while the owner stops.
      await this.#order({ ...release, ...preference, to: node }, about);
    } catch (error) {
      const isIneligible = hasCode(error, 'NODE_NOT_ELIGIBLE');
      if (node === to || !isIneligible) throw error;
      // The operator named no node, and the leader rejects this node's choice. The leader chooses.
      await this.#order({ ...release, to }, about);
    }
    return this.#answer({ group, from, to });
  };

  readonly startGroup: Daemon['startGroup'] = async (group, by) => {
    const may = canStart(await this.#currentState(), group);
    if (!may.ok) throw refusal(may.error, { group });
    const { owner, failures } = may.value;
    if (owner === null && failures.length > 0) await this.cleanup({ kind: 'group', group }, by);
    return await this.setMode({ kind: 'group', group }, 'online', by);
  };

  readonly stopGroup: Daemon['stopGroup'] = async (group, by) => {
    const may = canStop(await this.#currentState(), group);
    if (!may.ok) throw refusal(may.error, { group });
    return await this.setMode({ kind: 'group', group }, 'standby', by);
  };

  readonly restartGroup: Daemon['restartGroup'] = async (group, by) => {
    const may = canRestart(await this.#currentState(), group);
    if (!may.ok) throw refusal(may.error, { group });
    const { epoch, definition, images } = may.value;
    const wanted = { definition, resources: namesOf(definition.resources), on: 'any' } as const;
    await this.#requireNextStart(may.value, 'RESTART_UNSAFE', { wanted });
    const guard = { group, expectedEpoch: epoch };
    const renewal = images && ({ renewsImages: true } as const);
    const restart = { to: null, reason: 'restart', ...renewal } as const;
    await this.#order({ kind: 'release', ...guard, ...restart, by }, { group });
    return this.#answer({ epoch });
  };

  readonly deleteGroup: Daemon['deleteGroup'] = async (group, by) => {
    const may = canStop(await this.#currentState(), group);
    if (!may.ok) throw refusal(may.error, { group });
    const wanted = { groups: [], gone: [group], capacities: {}, prune: false };
    await this.apply({ ...wanted, dryRun: false, yes: true }, by);
    return this.#answer(null);
  };

  readonly orderResource: Daemon['orderResource'] = async (request, by) => {
    const { group, resource, verb } = request;
    const state = await this.#currentState();
    if (verb === 'restart') refuseResourceRestart(state, group, resource);
    const known = groupOf(state, group);
    if (known !== null) {
      const affected = verb === 'restart' ? dependentsOf(known, resource) : [resource];
      const { definition } = known;
      const asked =
        verb === 'restart' ? holdersOfData(definition) : namesOf(servicesOf(definition));
      const services = asked.filter((name) => affected.includes(name));
      const wanted = { definition, resources: affected, on: 'owner' } as const;
      if (verb === 'restart')
        await this.#requireNextStart(known, 'RESTART_UNSAFE', { services, wanted });
      else await this.#requireNextStart(known, 'RELOAD_FAILED', { services });
    }
    await this.#order({ kind: 'order-resource', ...request, by }, { group });
    const { epoch = 0, orders } = groupOf(this.#state, group) ?? {};
    return this.#answer({ epoch, id: orders?.[resource]?.id ?? 0 });
  };

  readonly unmove: Daemon['unmove'] = (group, by) =>
    this.#order({ kind: 'clear-location-preference', group, by });

  readonly setMode: Daemon['setMode'] = async (subject, mode, by) => {
    if (subject.kind === 'cluster' && mode === 'standby')
      refuseBareTimeouts(this.#state, Object.keys(this.#state.groups));
    if (subject.kind === 'group' && (mode === 'standby' || subject.upTo !== undefined))
      refuseBareTimeouts(this.#state, [subject.group]);
    if (subject.kind === 'group' && subject.upTo !== undefined) {
      const { group, upTo: resource } = subject;
      if (mode === 'maintenance')
        return await this.#order({ kind: 'set-up-to', group, resource, by });
      throw new HoldfastError('BAD_REQUEST', { detail: '`upTo` needs the mode `maintenance`' });
    }
    if (subject.kind === 'node' && mode === 'standby')
      await checkBeforeDrain(this.#runtime, subject.node);
    if (subject.kind !== 'volume')
      return await this.#order({ kind: 'set-mode', subject, mode, by });
    if (mode === 'maintenance') {
      throw new HoldfastError('BAD_REQUEST', { detail: 'a volume is online or in standby' });
    }
    return await this.#order({ kind: 'set-volume-mode', volume: subject.volume, mode, by });
  };

  readonly disarm: Daemon['disarm'] = async ({ forMs }, by) => {
    const groups = this.#oneOrAll(null);
    const expiresAtMs = this.#runtime.world.wallMs() + forMs;
    await this.#order({ kind: 'disarm', forMs, expiresAtMs, by });
    return await this.#confirmed(groups, 'DISARM_UNCONFIRMED', (groupState) => {
      const extension = extensionOf(this.#state, groupState);
      const isExtended = extension?.purpose === 'disarm' && extension.isHeld;
      // An owner that still writes to both legs needs a majority to drop one.
      return (
        groupState.owner === null ||
        (isExtended && !hasRedundantMirror(this.#state, groupState.definition))
      );
    });
  };

  readonly arm: Daemon['arm'] = async ({ group, force }, by) => {
    if (group !== null && !force) {
      const detail = 'a disarm covers all groups; name a group only together with force';
      throw new HoldfastError('BAD_REQUEST', { detail });
    }
    const groups = this.#oneOrAll(group);
    // With a group, the disarm stays. The operator may still need it for the other nodes.
    if (group === null) await this.#order({ kind: 'arm', by });
    const nodes = vouchedFor(this.#state, this.#view(), group);
    if (force) await this.#order({ kind: 'vouch', nodes, groups, by });
    return await this.#confirmed(
      groups,
      'LEASE_EXTENDED',
      (groupState) =>
        extensionOf(this.#state, groupState) === null ||
        (group !== null && groupState.owner !== null),
    );
  };

  readonly confirmOff: Daemon['confirmOff'] = async (machines, by) => {
    const vouched = confirmOff(await this.#currentState(), this.#view(), machines);
    if (!vouched.ok) throw refusal(vouched.error, {});
    const { nodes, groups } = vouched.value;
    if (nodes.length + groups.length > 0) await this.#order({ kind: 'vouch', nodes, groups, by });
    return this.#answer({ leases: nodes, groups });
  };

  readonly reboot: Daemon['reboot'] = async (node, by) => {
    await checkBeforeDrain(this.#runtime, node);
    return await this.#order({
      kind: 'reboot',
      node,
      step: 'queued',
      bootId: '',
      detail: `by ${by}`,
    });
  };

  readonly cancelReboot: Daemon['cancelReboot'] = (node, by) =>
    this.#order({ kind: 'reboot', node, step: 'cancelled', bootId: '', detail: `by ${by}` });

  readonly cleanup: Daemon['cleanup'] = (subject, by) =>
    this.#order({ kind: 'forget-failures', subject, throughEpoch: this.#state.lastEpoch, by });

  readonly acceptData: Daemon['acceptData'] = ({ group, resource, empty, collation }, by) =>
    this.#order({
      kind: 'accept-data',
      group,
      resource,
      mayBeEmpty: empty,
      ...(collation !== undefined && { collationOf: collation }),
      by,
    });

  readonly inherit: Daemon['inherit'] = (node, by) =>
    this.#order({ kind: 'inherit-initiators', node, by });

  readonly disks: Daemon['disks'] = async () => {
    const all = this.#runtime.driver.members.all.map(({ node }) =>
      this.#ask(node, { kind: 'disks' }).then(
        ({ disks }) => ({ node, disks, problem: null }),
        ({ code }: HoldfastError) => ({ node, disks: [], problem: code }),
      ),
    );
    return this.#answer(await Promise.all(all));
  };

  readonly tryEncryption: Daemon['tryEncryption'] = async () =>
    this.#answer(await tryEncryption(this.#runtime));

  readonly output: Daemon['output'] = async ({ node, ...place }) => {
    if (memberOf(this.#state, node) === null) throw new HoldfastError('UNKNOWN_NODE', { node });
    const { kind: _, ...piece } = await this.#ask(node, { kind: 'output', ...place });
    return this.#answer(piece);
  };

  /** The standbys read the new size first, so that a failover in the middle finds them ready. */
  readonly grow: Daemon['grow'] = async (request) => {
    const { group, job } = request;
    const known = groupOf(this.#state, group);
    if (known === null) throw new HoldfastError('UNKNOWN_GROUP', { group });
    const { owner } = known;
    if (owner === null)
      throw new HoldfastError('GROW_NOT_RUNNING', { detail: `${group} has no owner` });
    const standbys = this.#runtime.driver.members.all.filter(({ node }) => node !== owner);
    const rescans = (job === null ? standbys : []).map(({ node }) =>
      this.#ask(node, { kind: 'rescan', group }).then(
        () => [],
        () => [node],
      ),
    );
    const notRescanned = (await Promise.all(rescans)).flat();
    const { kind: _, problem, ...growth } = await this.#ask(owner, { kind: 'grow', ...request });
    if (problem === null) return this.#answer({ node: owner, ...growth, notRescanned });
    const { code, detail } = problem;
    throw new HoldfastError(isProblemCode(code) ? code : 'GROW_FAILED', { detail });
  };

  readonly createMirror: Daemon['createMirror'] = async (request, by) =>
    this.#answer(await this.#mirrors.create(request, by));

  readonly replaceLeg: Daemon['replaceLeg'] = async (request, by) =>
    this.#answer(await this.#mirrors.replace(request, by));

  readonly trustLeg: Daemon['trustLeg'] = async (request, by) =>
    this.#answer(await this.#mirrors.trust(request, by));

  readonly growMirror: Daemon['growMirror'] = async (request, by) =>
    this.#answer(await this.#mirrors.grow(request, by));

  readonly deleteMirror: Daemon['deleteMirror'] = async (request, by) =>
    this.#answer(await this.#mirrors.delete(request, by));

  readonly verifyMirror: Daemon['verifyMirror'] = async (request, by) =>
    this.#answer(await this.#mirrors.verify(request, by));

  readonly setRole: Daemon['setRole'] = async ({ node, role, force }, by) => {
    const isCurrent = await this.#runtime.confirmRead(READ_LIMIT_MS);
    if (!isCurrent)
      throw new HoldfastError('NO_QUORUM', { detail: 'the command has changed nothing' });
    const may = canSetRole(this.#state, aliveIn(this.#view()), node, role);
    if (!may.ok && !(force && may.error.code === 'WOULD_LOSE_QUORUM'))
      throw refusal(may.error, { node });
    const from = this.#state.members[node]?.role ?? role;
    await this.#order({ kind: 'set-role', node, role, by });
    return this.#answer({ node, from, to: role });
  };

  readonly setWitness: Daemon['setWitness'] = async (address, by) => {
    const { driver, witness } = this.#runtime;
    const command = { kind: 'set-witness', address, by } as const;
    await this.#refuseSecondNames([command]);
    // The old witness stops voting before the new one begins. So a useless one would cost the redundancy.
    if (address !== null && isWitnessAddress(address)) {
      const problem = driver.witness.problemOfNew(await witness.tryOut(address));
      if (problem !== null) throw new HoldfastError(problem.code, { detail: problem.detail });
    }
    return await this.#order(command);
  };

  readonly invite: Daemon['invite'] = async ({ node, replace, lifetimeMs, ...asked }, by) => {
    const { role, ...replaced } = replace ? this.#placeOf(node ?? '', asked.role) : asked;
    const { seed, peerId } = await oneTimeKey();
    const madeAtMs = this.#runtime.world.wallMs();
    const terms = { node, role, expiresAtMs: madeAtMs + lifetimeMs };
    const { clusterId } = await this.#order({
      kind: 'invite',
      peerId,
      madeAtMs,
      ...terms,
      ...replaced,
      by,
    });
    const peers = membersInOrder(this.#state)
      .filter((member) => member.role !== 'leaving' && member.member.node !== node)
      .map(({ member: { number: _number, ...peer } }) => peer);
    const token = await this.#options.issueToken({ clusterId, seed, ...terms, peers });
    return this.#answer({ peerId, ...terms, ...replaced, by, usedBy: null, token });
  };

  readonly revokeInvitation: Daemon['revokeInvitation'] = (peerId, by) =>
    this.#order({ kind: 'revoke-invitation', peerId, by });

  readonly apply: Daemon['apply'] = async (request, by) => {
    for (const own of Object.values(request.addresses ?? {}))
      Object.values(own).forEach(parseAddress);
    const editsAny = request.groups.some(({ group }) => groupOf(this.#state, group) !== null);
    const down = editsAny ? groupsThatAreDown(this.#runtime) : [];
    const planned = changesFor(this.#state, request, by, down);
    await this.#refuseImpossible(planned);
    await this.#refuseSecondNames(planned.map(({ command }) => command));
    await refuseUnsafeChanges(this.#runtime, planned);
    for (const { definitions } of planned)
      if (definitions) {
        checkInterconnects(
          definitions.after,
          request.interconnects ?? this.#runtime.driver.config.interconnects,
        );
        await this.#mirrors.checkOwnersLegs(this.#state, definitions.after);
      }
    const changes = planned.map(
      ({ command: _command, takesFrom: _takesFrom, ...change }) => change,
    );
    if (request.dryRun) return this.#answer({ changes, done: false });
    const groups = changes.filter(({ interrupts }) => interrupts).map(({ name }) => name);
    if (groups.length > 0 && !request.yes) throw new HoldfastError('WOULD_INTERRUPT', { groups });
    const isForced = request.cutOff === true;
    const make = async ({ name, interrupts, command, takesFrom = [] }: Change): Promise<void> => {
      for (const giver of takesFrom) await this.#awaitNewDefinition(giver);
      if (command.kind === 'delete-group' && interrupts) await this.#stop(name, by);
      if (command.kind === 'delete-volume' && interrupts) await this.#unmount(name, by);
      const commit = () => this.#order(command);
      if (command.kind !== 'set-interconnect') await commit();
      else await changeInterconnect(this.#runtime, { command, isForced, commit });
    };
    for (const batch of batchesOf(planned)) await Promise.all(batch.map(make));
    return this.#answer({ changes, done: true });
  };

  /** Without a revision, it takes the one before the current one, or the last one of a deleted group. */
  readonly rollback: Daemon['rollback'] = async ({ group, revision, dryRun, yes }, by) => {
    const known = revisionsOf(this.#state, group);
    const current = groupOf(this.#state, group);
    if (known.length === 0) throw new HoldfastError('UNKNOWN_GROUP', { group });
    const found = known.findLast((candidate) =>
      revision === null
        ? candidate.revision < (current?.revision ?? Infinity)
        : candidate.revision === revision,
    );
    if (found === undefined) {
      throw new HoldfastError('REVISION_UNKNOWN', {
        group,
        revision: revision ?? 'an earlier one',
      });
    }
    const wanted = { groups: [found.definition], gone: [], capacities: {}, prune: false };
    return await this.apply({ ...wanted, dryRun, yes }, by);
  };

  readonly subscribe: Daemon['subscribe'] = (listener) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** Passes news of the driver on to the subscribers. */
  publish(news: News): void {
    for (const event of eventsOf(news)) {
      const dated =
        event.kind === 'history' ? event : { ...event, atMs: this.#runtime.world.wallMs() };
      for (const listener of this.#listeners) listener(dated);
    }
  }

  get #state(): ClusterState {
    return this.#runtime.driver.replica.state;
  }

  /** The state, with everything that was committed before this call. @throws {HoldfastError} NO_QUORUM */
  async #currentState(): Promise<ClusterState> {
    if (await this.#runtime.confirmRead(COMMAND_LIMIT_MS / 2)) return this.#state;
    throw new HoldfastError('NO_QUORUM', { detail: 'the command has changed nothing' });
  }

  /** What a replacement of this member inherits. */
  #placeOf(node: string, asked: InviteRequest['role']) {
    const former = lastHolderOf(this.#state, node);
    if (former === null) throw new HoldfastError('UNKNOWN_NODE', { node });
    if (node === this.#runtime.driver.config.node) {
      throw new HoldfastError('BAD_REQUEST', { detail: `ask another member to replace ${node}` });
    }
    const role = memberOf(this.#state, node)?.role === 'learner' ? 'learner' : asked;
    return { role, replaces: former.peerId };
  }

  /** Does not wait for a node that no member hears. */
  async #ask<Q extends Question>(node: string, question: Q) {
    if (!isHeard(this.#runtime, node))
      throw new HoldfastError('NODE_UNANSWERED', { node, detail: 'it is not heard' });
    return await this.#runtime.questions.ask(node, question);
  }

  async #requireNextStart(group: GroupState, code: ProblemCode, start?: NextStart): Promise<void> {
    const detail = await whyNoNextStart(this.#runtime, group, start);
    if (detail !== null) throw new HoldfastError(code, { group: group.definition.group, detail });
  }

  #view(): View {
    return this.#runtime.driver.detection.view(this.#runtime.world.clock.now());
  }

  #answer<T>(data: T): Answer<T> {
    const { config, raft, replica } = this.#runtime.driver;
    const { clusterId, node: answeredBy } = config;
    const { appliedIndex } = replica;
    return { clusterId, answeredBy, stale: raft.leader === null, appliedIndex, data };
  }

  /** `about` goes into the context of a refusal. */
  async #order(command: Command, about: object = {}): Promise<Answer<null>> {
    const checked = checkCommand(command);
    if (!checked.ok) throw refusal({ ...checked.error, code: 'BAD_REQUEST' }, about);
    // An older leader would drop the fields that it does not know, and commit the rest.
    if (isTooNew(this.#state, command)) throw new HoldfastError('FEATURE_LEVEL_LOW');
    const outcome = await this.#runtime.submit(command, COMMAND_LIMIT_MS);
    if (outcome === null) throw new HoldfastError('NO_QUORUM', { ...about, detail: UNCONFIRMED });
    if (!outcome.ok) throw refusal(outcome, about);
    return this.#answer(null);
  }

  #oneOrAll(group: GroupId | null): readonly GroupId[] {
    return group === null ? Object.keys(this.#state.groups) : [group];
  }

  /** Waits for the owners. The error names the groups that are missing. */
  async #confirmed(
    names: readonly GroupId[],
    code: ProblemCode,
    holds: (group: GroupState) => boolean,
  ): Promise<Answer<null>> {
    const missing = () =>
      names.filter((name) => {
        const group = groupOf(this.#state, name);
        return group !== null && !holds(group);
      });
    if (await this.#runtime.until(() => missing().length === 0, CONFIRM_LIMIT_MS))
      return this.#answer(null);
    throw new HoldfastError(code, { groups: missing() });
  }

  /** Tries all changes on a copy of the state, so that a bad one stops the whole request. */
  async #refuseImpossible(changes: readonly Change[]): Promise<void> {
    let state = this.#state;
    for (let at = 0; at < changes.length; at += TRIED_AT_ONCE) {
      if (at > 0) await this.#runtime.world.clock.after(0);
      const tried = tryChanges(state, changes.slice(at, at + TRIED_AT_ONCE));
      if (tried.refused !== null) throw refusal(tried.refused, { name: tried.refused.name });
      state = tried.state;
    }
  }

  /** It asks all nodes, because this one need not see the disk. @throws HoldfastError DISK_SECOND_IDENTITY */
  async #refuseSecondNames(commands: readonly Command[]): Promise<void> {
    const wanted = newDiskClaims(this.#state, commands);
    if (wanted.length === 0) return;
    const { data: nodes } = await this.disks();
    const detail = faultOfNewNames(
      this.#state,
      wanted,
      nodes.flatMap(({ disks }) => disks),
    );
    if (detail !== null) throw new HoldfastError('DISK_SECOND_IDENTITY', { detail });
  }

  /** A group keeps its old claims until it has stopped. */
  async #awaitNewDefinition(group: GroupId): Promise<void> {
    const isInForce = (): boolean => {
      const known = groupOf(this.#state, group);
      return known === null || (known.pending === null && formerDefinitions(known).length === 0);
    };
    if (await this.#runtime.until(isInForce, STOP_LIMIT_MS)) return;
    const detail = `${group} has not yet stopped for its new definition; repeat the command`;
    throw new HoldfastError('GROUP_OWNED', { group, detail });
  }

  async #unmount(volume: string, by: string): Promise<void> {
    await this.setMode({ kind: 'volume', volume }, 'standby', by);
    if (
      await this.#runtime.until(() => !volumeOf(this.#state, volume)?.members.length, STOP_LIMIT_MS)
    )
      return;
    const detail = `${volume} is in standby, but not yet unmounted everywhere; repeat the command`;
    throw new HoldfastError('VOLUME_IN_USE', { volume, detail });
  }

  async #stop(group: GroupId, by: string): Promise<void> {
    await this.setMode({ kind: 'group', group }, 'standby', by);
    const isDown = (): boolean => {
      const known = groupOf(this.#state, group);
      return known === null || (known.owner === null && known.unfinished.length === 0);
    };
    if (await this.#runtime.until(isDown, STOP_LIMIT_MS)) return;
    const detail = `${group} is stopping, but the stop is not confirmed yet; repeat the command`;
    throw new HoldfastError('GROUP_OWNED', { group, detail });
  }
}

/** New groups may be committed in any order, so they share writes. Each other change is a batch of its own. */
function batchesOf(changes: readonly Change[]): readonly (readonly Change[])[] {
  const isNewGroup = ({ subject, what }: Change) => subject === 'group' && what === 'create';
  const batches: Change[][] = [];
  for (const change of changes) {
    const last = batches.at(-1);
    if (last?.[0] && last.length < COMMITTED_AT_ONCE && isNewGroup(last[0]) && isNewGroup(change))
      last.push(change);
    else batches.push([change]);
  }
  return batches;
}

function refusal(
  { code, detail }: { readonly code: string; readonly detail: string },
  about: object,
) {
  if (isProblemCode(code)) return new HoldfastError(code, { ...about, detail });
  // A leader of a newer release may refuse with a code that this release does not know.
  return new HoldfastError('INTERNAL', { ...about, detail, code });
}
