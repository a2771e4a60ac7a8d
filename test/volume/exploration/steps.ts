/** All that can happen next in a world. The real state machine, plan and run decide. */
import type { Command } from '../../../src/cluster/command.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { deriveTimeouts } from '../../../src/cluster/timing.ts';
import { membershipOf } from '../../../src/cluster/volume-queries.ts';
import type { NodeView } from '../../../src/detector/view.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { classOf } from '../../../src/resources/manifests.ts';
import type { MemberEvent, MemberRun } from '../../../src/volume/member-run.ts';
import { assign, group } from '../../cluster/a-cluster.ts';
import { FAILURE, perform } from './port.ts';
import {
  type Incident,
  type Machine,
  type Protocol,
  volumeIn,
  type World,
  withMachine,
} from './world.ts';

export type Step = readonly [text: string, world: World];

const LOOK = { kind: 'look' } as const;
const BUSY = { code: 'VOLUME_BUSY', detail: '' };
const REFUSED = { kind: 'done', verb: 'unmount', failure: null, warning: BUSY } as const;
const LEADER = {
  self: 'leader',
  incarnation: 1,
  leaderSinceMs: 0,
  appliedOwnTerm: true,
  electionMs: null,
  classOf,
  timeouts: deriveTimeouts({ detectionMs: 100, leaseMs: 300 }),
  inFlight: new Set<string>(),
  waiting: [],
};
const HEARD = {
  proofOfDeath: false,
  incarnation: 1,
  links: { a: { state: 'alive', silentMs: 0, hearsUs: true } },
  silentMs: 0,
  heardByOthers: false,
  preflight: [],
  groups: [],
  lateMs: 0,
} as const;

export class Steps {
  readonly #protocol: Protocol;
  readonly #numbers = new Map<string, number>();
  readonly #numbered = new WeakMap<object, number>();
  readonly #applied = new Map<string, ClusterState>();
  readonly #planned = new Map<string, Command | null>();

  constructor(protocol: Protocol) {
    this.#protocol = protocol;
  }

  /** Equal for equal worlds, and for no others. */
  keyOf({ state, machines, writers, journals, ownerEpoch, budget }: World): string {
    const numbers = machines.map((machine) =>
      this.#number(machine, () => ({
        ...machine,
        seen: machine.seen && this.#number(machine.seen),
        calls: machine.calls.map((call) => this.#number(call)).sort(),
        reports: machine.reports.map((report) => this.#number(report)).sort(),
      })),
    );
    return [this.#number(state), numbers, writers, journals, ownerEpoch, this.#number(budget)].join(
      ' ',
    );
  }

  /** The steps that need no incident. A world without one is at rest. */
  *ordinary(world: World): Generator<Step> {
    yield* this.#plan(world, null);
    for (const machine of world.machines) {
      const { node, calls, reports } = machine;
      yield* this.#learn(world, machine);
      yield* this.#ofKernel(world, machine);
      yield* this.#endOfUser(world, machine);
      for (const call of calls) {
        const idle = { ...machine, calls: calls.filter((other) => other !== call) };
        const { world: after, event } = perform(withMachine(world, idle), idle, call);
        const changed = assertDefined(
          after.machines.find((candidate) => candidate.node === node),
          node,
        );
        yield [
          `${node}: ${call.verb}${'generation' in call ? ` in generation ${call.generation.number}` : ''}`,
          this.#tell(after, changed, event),
        ];
      }
      for (const command of reports) {
        const sent = withMachine(world, {
          ...machine,
          reports: reports.filter((report) => report !== command),
        });
        yield [
          `log: ${node} reports ${'report' in command && command.report.kind}`,
          this.#commit(sent, command),
        ];
      }
    }
  }

  *incidents(before: World): Generator<Step> {
    for (const [at, choices] of before.budget.entries()) {
      if (before.budget.indexOf(choices) < at) continue;
      const world = { ...before, budget: before.budget.toSpliced(at, 1) };
      for (const incident of choices) {
        if (incident === 'timeout') yield* this.#plan(world, 'timeout');
        for (const machine of world.machines) {
          for (const after of this.#suffer(world, machine, incident))
            yield [`${machine.node}: ${incident.toUpperCase()}`, after];
        }
      }
    }
  }

  #suffer(world: World, machine: Machine, incident: Incident): readonly World[] {
    const { node, run, kernel } = machine;
    const member = membershipOf(volumeIn(world), node);
    const told = (event: MemberEvent, mustLeave = machine.mustLeave) =>
      run?.phase === 'member' ? [this.#tell(world, { ...machine, mustLeave }, event)] : [];
    switch (incident) {
      case 'suspicion':
        return [...this.#plan(world, node)]
          .map(([, after]) => after)
          .filter((after) => member && !membershipOf(volumeIn(after), node));
      case 'power-loss': {
        const off = { ...machine, seen: null, run: null, kernel: null, calls: [] };
        return this.#suffer(world, machine, 'suspicion').map((after) => withMachine(after, off));
      }
      case 'reboot':
        return run ? [this.#newDaemon(world, { ...machine, kernel: null })] : [];
      case 'crash':
        // If the guardian dies too, the kernel stops the lock manager.
        return (kernel ? [kernel, { ...kernel, isRunning: false }] : []).map((left) =>
          this.#newDaemon(world, { ...machine, kernel: left }),
        );
      case 'disk-loss':
        return told({ kind: 'broken', ...FAILURE });
      case 'leave':
        return told(LOOK, true);
      case 'busy-mount': {
        const calls = machine.calls.filter(({ verb }) => verb !== 'unmount');
        if (calls.length === machine.calls.length) return [];
        return [this.#tell(world, { ...machine, calls }, REFUSED)];
      }
      case 'defence':
        return told({ kind: 'interval' });
      case 'join':
        if (run !== null || member !== null) return [];
        return [
          this.#commit(world, {
            kind: 'offer-mount',
            volume: 'shared',
            revision: 1,
            node,
            incarnation: 1,
            code: null,
            detail: '',
          }),
        ];
      case 'assign': {
        const { epoch } = group(world.state);
        const after = {
          ...this.#commit(world, assign('web', epoch, node)),
          ownerEpoch: member?.epoch ?? 0,
        };
        if (group(after.state).epoch === epoch) return [];
        return [
          world.writers.includes(world.ownerEpoch) ? { ...after, harm: 'two-owners' } : after,
        ];
      }
      case 'timeout':
        return [];
    }
  }

  /** Reports of the earlier daemon may still arrive. */
  #newDaemon(world: World, machine: Machine): World {
    const seen = volumeIn(world);
    const lastEpoch = membershipOf(seen, machine.node)?.epoch ?? 0;
    const run = new this.#protocol.MemberRun(lastEpoch, lastEpoch === 0 ? 'expelled' : 'adopting');
    return this.#tell(
      world,
      { ...machine, seen, run, lastEpoch, mustLeave: false, calls: [] },
      LOOK,
    );
  }

  *#learn(world: World, machine: Machine): Generator<Step> {
    const seen = volumeIn(world);
    const epoch = membershipOf(seen, machine.node)?.epoch ?? 0;
    const hasNews =
      machine.seen === null
        ? epoch > machine.lastEpoch
        : this.#number(machine.seen) !== this.#number(seen);
    if (!hasNews) return;
    const run = machine.run ?? new this.#protocol.MemberRun(epoch, 'joining');
    const after = this.#tell(world, { ...machine, seen, run, lastEpoch: run.epoch }, LOOK);
    // News that an idle member does not act on makes no difference, unless a later step reads the replica.
    const isIdle = after.machines.some(
      ({ node, calls }) => node === machine.node && calls.length === 0,
    );
    const readsLater =
      machine.kernel?.lease === 'unregistered' ||
      world.budget.some((kinds) => kinds.includes('leave') || kinds.includes('defence'));
    if (!isIdle || readsLater)
      yield [`${machine.node} learns: generation ${seen.generation} is ${seen.phase}`, after];
  }

  *#ofKernel(world: World, machine: Machine): Generator<Step> {
    const { node, kernel, run } = machine;
    if (kernel === null) return;
    const { epoch, lease, started, members } = kernel;
    const isMember = membershipOf(volumeIn(world), node)?.epoch === epoch;
    if (isMember && lease === 'unregistered' && run?.phase === 'member')
      yield [
        `${node} gets a lease`,
        this.#tell(world, { ...machine, kernel: { ...kernel, lease: 'valid' } }, LOOK),
      ];
    if (!isMember && lease === 'valid')
      yield [
        `the lease of ${node} ends`,
        withMachine(world, { ...machine, kernel: { ...kernel, lease: 'over' } }),
      ];
    const haveStarted =
      world.machines.filter((candidate) => candidate.kernel?.started === started).length ===
      members.length;
    if (
      !kernel.isRunning ||
      kernel.recovered === started ||
      !haveStarted ||
      run?.phase === 'adopting'
    )
      return;
    const journals = world.journals.filter(
      (journal) => members.includes(journal) || world.writers.includes(journal),
    );
    const recovered = { ...machine, kernel: { ...kernel, recovered: started } };
    yield [
      `${node} has recovered`,
      this.#tell({ ...world, journals }, recovered, { kind: 'recovered', generation: started }),
    ];
  }

  /** A member takes its warning back only after it has seen it in the log. */
  *#endOfUser(world: World, machine: Machine): Generator<Step> {
    const seen = volumeIn(world);
    const member = membershipOf(seen, machine.node);
    if (!member?.warning || machine.run?.phase !== 'member') return;
    const report = { kind: 'health', code: null, detail: '' } as const;
    const command = {
      kind: 'member-report',
      volume: 'shared',
      epoch: member.epoch,
      report,
    } as const;
    const informed = this.#tell(world, { ...machine, seen }, LOOK);
    yield [`${machine.node}: the last user ends`, this.#commit(informed, command)];
  }

  /** `trouble`: the node that the leader takes for dead, or `timeout`. */
  *#plan(world: World, trouble: string | null): Generator<Step> {
    const { state, machines } = world;
    const leased = machines.flatMap(({ kernel }) =>
      kernel?.lease === 'valid' ? kernel.epoch : [],
    );
    const command = this.#planned.getOrInsertComputed(
      `${this.#number(state)} ${leased} ${trouble}`,
      () => {
        const nodes = machines.map(({ node }): [string, NodeView] => [
          node,
          { ...HEARD, node, state: node === trouble ? 'dead' : 'alive' },
        ]);
        const view = { self: LEADER.self, nodes: Object.fromEntries(nodes), hears: [] };
        const shortWaitOfMs = (_: string, all: readonly { epoch: number }[]) =>
          Number(all.some(({ epoch }) => leased.includes(epoch)));
        const input = { ...LEADER, state, view, ledger: { shortWaitOfMs, longestLeaseMs: 1 } };
        const { proposals, since } = this.#protocol.planVolumes({
          ...input,
          now: 0,
          since: new Map(),
        });
        if (trouble !== 'timeout') return proposals[0]?.command ?? null;
        return proposals.length > 0
          ? null
          : (this.#protocol.planVolumes({ ...input, now: 1e9, since }).proposals[0]?.command ??
              null);
      },
    );
    if (command === null) return;
    yield [
      `log: ${'change' in command ? `${command.change} ${command.node}, ${command.evidence.detail}` : command.kind}`,
      this.#commit(world, command),
    ];
  }

  #commit(world: World, command: Command): World {
    const key = `${this.#number(world.state)} ${this.#number(command)}`;
    return {
      ...world,
      state: this.#applied.getOrInsertComputed(key, () => ({
        ...this.#protocol.apply(world.state, 0, command).state,
        history: [],
      })),
    };
  }

  #tell(world: World, machine: Machine, event: MemberEvent): World {
    if (machine.run === null) return withMachine(world, machine);
    const { seen, kernel, mustLeave } = machine;
    const run: MemberRun = Object.assign(
      new this.#protocol.MemberRun(0, 'joining'),
      JSON.parse(JSON.stringify(machine.run)),
    );
    const calls = [...machine.calls];
    const reports = [...machine.reports];
    for (const effect of run.step(event, {
      volume: seen,
      hasLease: kernel?.lease === 'valid',
      mustLeave,
      hasGroup: false,
    })) {
      if (effect.kind === 'report')
        reports.push({
          kind: 'member-report',
          volume: 'shared',
          epoch: run.epoch,
          report: effect.report,
        });
      else calls.push(effect.kind === 'call' ? effect.call : { verb: 'suspend' });
    }
    const ended = run.clearing === 'done' && { run: null, seen: null, calls: [], mustLeave: false };
    return withMachine(world, { ...machine, run, calls, reports, ...ended });
  }

  #number(value: object, shorter?: () => object): number {
    const known = this.#numbered.get(value);
    if (known !== undefined) return known;
    const number = this.#numbers.getOrInsertComputed(
      JSON.stringify(shorter?.() ?? value),
      () => this.#numbers.size,
    );
    this.#numbered.set(value, number);
    return number;
  }
}
