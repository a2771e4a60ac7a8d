/** What the leader proposes for a volume, and when. The simulation tries the same rules with whole clusters. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import type { GroupState, VolumeMember, VolumeState } from '../../src/cluster/state.ts';
import type { Millis } from '../../src/lib/ids.ts';
import { whyNotMember } from '../../src/volume/eligibility.ts';
import { planVolumes, type VolumePlanInput } from '../../src/volume/plan.ts';
import { founded, group } from '../cluster/a-cluster.ts';
import { alive, dead, L, Leader, type Seen, TIMEOUTS } from '../planner/a-plan.ts';
import { aVolume, usingVolume } from './a-volume.ts';
import { former, member, volume } from './a-volume-state.ts';

const OFFER = { incarnation: 1, code: null, detail: '' };
const BROKEN = { code: 'DISK_PATHS_LOST', detail: 'no path' };
const SLOW = { code: 'DISK_SLOW', detail: 'no answer' };
const EXTENSION = { id: 'x', purpose: 'restart', forMs: 9, isHeld: true, isSilent: false } as const;
const NO_DAEMON = dead(250, { proofOfDeath: true });

/** n1 leads, and hears all nodes unless `seen` says otherwise. */
class VolumeLeader extends Leader {
  waiting: VolumePlanInput['waiting'] = [];
  /** When the lease of each member ends, counted from the first plan. */
  leaseMs: Millis = 0;
  readonly #firstMs = this.now;
  #since: VolumePlanInput['since'] = new Map();
  #nextLookMs: Millis = Infinity;

  constructor(volumes: readonly VolumeState[], seen: Record<string, Seen> = {}) {
    super({ ...founded, lastEpoch: 9 }, { n1: alive(), n2: alive(), n3: alive(), ...seen });
    this.commit(...volumes);
  }

  commit(...volumes: readonly VolumeState[]): void {
    const byName = volumes.map((volumeState) => [volumeState.definition.volume, volumeState]);
    this.state = { ...this.state, volumes: Object.fromEntries(byName) };
  }

  /** Puts the group `web` on the volume. */
  withGroup(change: Partial<GroupState>): this {
    const definition = { group: 'web', preferred: [], resources: [usingVolume()] };
    this.state = { ...this.state, groups: { web: { ...group(founded), definition, ...change } } };
    return this;
  }

  override plan(): readonly string[] {
    const shortWaitOfMs = (_name: string, members: readonly unknown[], now: Millis) =>
      members.length === 0 ? 0 : Math.max(0, this.#firstMs + this.leaseMs - now);
    const { proposals, since, nextLookMs } = planVolumes({
      ...this.input(),
      ledger: { longestLeaseMs: L, shortWaitOfMs },
      waiting: this.waiting,
      since: this.#since,
    });
    [this.#since, this.#nextLookMs] = [since, nextLookMs];
    return proposals.map(({ command }) => asText(command));
  }

  /** Plans again at each time that a plan asks for. It also looks a moment earlier, when nothing may happen. */
  next(): string {
    const beganMs = this.now;
    for (let looks = 0; looks < 5; looks += 1) {
      const proposals = this.plan();
      if (proposals.length > 0) return `${proposals.join(', ')} after ${this.now - beganMs} ms`;
      const atMs = this.#nextLookMs;
      if (atMs === Infinity) return 'nothing';
      this.now = atMs - 1;
      expect(this.plan()).toEqual([]);
      this.now = atMs;
    }
    return expect.fail('the leader looks again and again');
  }
}

function asText(command: Command): string {
  if (command.kind === 'begin-generation') return `${command.change} ${command.node}`;
  return command.kind === 'order-unmount' ? `unmount ${command.node}` : command.kind;
}

const leading = (state: VolumeState, seen?: Record<string, Seen>) =>
  new VolumeLeader([state], seen);
/** n1 and n2 have mounted. */
const running = (second: Partial<VolumeMember> = {}, change: Partial<VolumeState> = {}) =>
  volume('running', [member(1), member(2, second)], change);
const another = (state: VolumeState, interconnect = 'net-a'): VolumeState => ({
  ...state,
  definition: aVolume({ volume: 'other', interconnect }),
});

describe('a living member', () => {
  it.each<[string, Partial<VolumeMember>, string]>([
    ['is well', {}, 'nothing'],
    ['has a warning', { warning: BROKEN }, 'nothing'],
    ['has failed', { failure: BROKEN }, 'remove n2 after 0 ms'],
    ['has unmounted', { status: 'left' }, 'remove n2 after 0 ms'],
    ['does not finish its unmount', { status: 'leaving' }, 'remove n2 after 120000 ms'],
    ['has a new daemon and a stopped lock manager', { step: 'stalled' }, 'retry n2 after 0 ms'],
  ])('that %s', (_, change, expected) => {
    expect(leading(running(change)).next()).toBe(expected);
  });

  it.each<[string, Partial<VolumeMember>, string]>([
    ['reaches the disk', {}, 'remove n2 after 30000 ms'],
    ['waits for the disk too', { warning: SLOW }, 'nothing'],
    ['has not mounted yet', { status: 'mounting' }, 'nothing'],
  ])('whose disk is slow, while the other member %s', (_, other, expected) => {
    const members = [member(1, other), member(2, { warning: SLOW })];
    expect(leading(volume('running', members)).next()).toBe(expected);
  });

  it('is removed for a failure in the middle of a recovery', () => {
    const members = [member(1, { step: 'stalled' }), member(2, { failure: BROKEN })];
    expect(leading(volume('recovering', members)).plan()).toEqual(['remove n2']);
  });

  it.each([
    ['VOLUME_NOT_FENCED', `remove n2 after ${3 * TIMEOUTS.preflightIntervalMs + L} ms`],
    ['NO_ELIGIBLE_NODE', 'nothing'],
  ])('whose former group waits with %s', (code, expected) => {
    const unfinished = [{ epoch: 8, node: 'n2', secretHash: null }];
    const leader = leading(running()).withGroup({ unfinished });
    leader.waiting = [{ group: 'web', code, why: '', untilMs: null }];
    expect(leader.next()).toBe(expected);
  });

  it.each([
    [true, 'remove n2 after 0 ms'],
    [false, 'start-generation after 0 ms'],
  ])('that joins while another member goes (dead: %s)', (isDead, expected) => {
    const members = [
      member(1, { step: 'stopped' }),
      member(2, { status: 'joining', step: 'stopped' }),
    ];
    const gone = [former(3, { isDead })];
    expect(leading(volume('stopping', members, { gone })).next()).toBe(expected);
  });

  it('may join first after the death of all members', () => {
    const first = member(2, { status: 'joining', step: 'stopped' });
    const leader = leading(volume('stopping', [first], { gone: [former(3)] }));
    expect(leader.plan()).toEqual(['start-generation']);
  });
});

describe('a member without a daemon', () => {
  const failedOver = { previousOwner: 'n2', reason: 'failover' } as const;

  it.each<[string, Seen, Partial<GroupState>, Millis]>([
    ['owned no group', NO_DAEMON, {}, 30_000],
    ['has lost a group by a failover', NO_DAEMON, failedOver, 5_000],
    ['gave a group away in order', NO_DAEMON, { previousOwner: 'n2' }, 30_000],
    ["has seen another node's failover", NO_DAEMON, { ...failedOver, previousOwner: 'n3' }, 30_000],
    ['has lost a group, but starts a daemon', dead(250, { isStarting: true }), failedOver, 30_000],
  ])('that %s', (_, n2, web, waitMs) => {
    expect(leading(running(), { n2 }).withGroup(web).next()).toBe(`remove n2 after ${waitMs} ms`);
  });

  it('goes at once if its mount is unfinished, which no daemon can adopt', () => {
    const leader = leading(running({ status: 'mounting' }), { n2: NO_DAEMON });
    expect(leader.plan()).toEqual(['remove n2']);
  });

  it('gets the whole patience again after a daemon has come and gone', () => {
    const leader = leading(running());
    for (const n2 of [NO_DAEMON, alive()]) {
      leader.seen = { ...leader.seen, n2 };
      expect(leader.plan()).toEqual([]);
      leader.now += 20_000;
    }
    leader.seen = { ...leader.seen, n2: NO_DAEMON };
    expect(leader.next()).toBe('remove n2 after 30000 ms');
  });
});

describe('a silent member', () => {
  it.each<[string, Seen, string]>([
    ['is only suspect', { state: 'suspect' }, 'nothing'],
    ['no node hears', dead(), 'remove n2 after 280 ms'],
    ['another node still hears', dead(250, { heardByOthers: true }), 'remove n2 after 300 ms'],
  ])('that %s', (_, n2, expected) => {
    const leader = leading(running(), { n2 });
    leader.leaseMs = 300;
    expect(leader.next()).toBe(expected);
  });

  it.each([
    ['gets time to return after an outage of the majority', 10_000, 3_000],
    ['gets no such time after a quick election', 250, 0],
  ])('%s', (_, silentMs, waitMs) => {
    const leader = leading(running(), { n2: dead(silentMs) });
    leader.leaderSinceMs = leader.now;
    expect(leader.next()).toBe(`remove n2 after ${waitMs} ms`);
  });

  it.each([
    [L, ['remove n2']],
    [L + 1, []],
  ])(
    'gets that time as soon as every mount is suspended: silent for %d ms',
    (silentMs, expected) => {
      const leader = leading(running(), { n2: dead(silentMs) });
      leader.leaderSinceMs = leader.now;
      expect(leader.plan()).toEqual(expected);
    },
  );
});

describe('a generation that stops', () => {
  const stopping = (second: Partial<VolumeMember>, change: Partial<VolumeState> = {}) =>
    volume(
      'stopping',
      [member(1, { step: 'stopped' }), member(2, { step: 'stopped', ...second })],
      change,
    );

  it.each([
    ['starts when all members have stopped', stopping({}), 'start-generation after 0 ms'],
    ['expels a member that does not stop', stopping({ step: 'none' }), 'remove n2 after 15000 ms'],
    [
      'expels a fencer that does not fence, after a pause of the storage',
      stopping({}, { fencer: 'n1' }),
      'remove n1 after 75000 ms',
    ],
  ])('%s', (_, state, expected) => {
    expect(leading(state).next()).toBe(expected);
  });

  it('gives a joiner the time of its disk, and blames no member that waits for the joiner', () => {
    const members = [member(1, { step: 'none' }), member(2, { status: 'joining', step: 'none' })];
    expect(leading(volume('stopping', members)).next()).toBe('remove n2 after 20000 ms');
  });

  it('removes a late joiner although its node has an extension', () => {
    const members = [member(1, { step: 'none' }), member(2, { status: 'joining', step: 'none' })];
    const leader = leading(volume('stopping', members));
    leader.state = { ...leader.state, extensions: { n2: EXTENSION } };
    expect(leader.next()).toBe('remove n2 after 20000 ms');
  });

  it('counts the time for a report again in the next generation', () => {
    const leader = leading(stopping({ step: 'none' }));
    leader.plan();
    leader.now += 14_000;
    leader.commit(stopping({ step: 'none' }, { generation: 6 }));
    expect(leader.next()).toBe('remove n2 after 15000 ms');
  });

  it.each([
    ['may still read its cache', false, 300],
    ['has suspended its mount', true, 0],
  ])('after the fence of a member that %s', (_, isSuspended, waitMs) => {
    const leader = leading(stopping({}, { gone: [former(3, { isFenced: true, isSuspended })] }));
    leader.leaseMs = 300;
    expect(leader.next()).toBe(`start-generation after ${waitMs} ms`);
  });
});

describe('a recovery that does not end', () => {
  const late = { step: 'stopped' } as const;

  it.each([
    [0, 'retry n2 after 5000 ms'],
    [1, 'retry n2 after 10000 ms'],
    [2, 'retry n2 after 20000 ms'],
    [3, 'remove n2 after 40000 ms'],
    [9, 'remove n2 after 40000 ms'],
  ])('after %i retries: %s', (retries, expected) => {
    const members = [member(1, late), member(2, late), member(3)];
    expect(leading(volume('recovering', members, { retries })).next()).toBe(expected);
  });

  it('begins again if the log refuses to expel the late member', () => {
    const state = volume('recovering', [member(1), member(2, late)], {
      retries: 3,
    });
    const leader = leading(state);
    leader.state = { ...leader.state, extensions: { n2: EXTENSION } };
    expect(leader.next()).toBe('retry n2 after 40000 ms');
  });
});

describe('joins and leaves', () => {
  const offered = running({}, { offers: { n3: OFFER } });

  it('happen one at a time over all volumes', () => {
    const empty = volume('unmounted', [], { offers: { n2: OFFER, n3: OFFER } });
    expect(new VolumeLeader([empty, another(empty)]).plan()).toEqual(['join n2']);
  });

  it('let a member leave before a node joins', () => {
    const leader = leading(running({ wantsToLeave: true }, { offers: { n3: OFFER } }));
    expect(leader.plan()).toEqual(['unmount n2']);
  });

  it('unmount where the definition no longer wants the volume', () => {
    const definition = aVolume({ interconnect: 'net-a', nodes: ['n1'] });
    expect(leading(running({}, { definition })).plan()).toEqual(['unmount n2']);
  });

  it('pass a member over whose mount is busy', () => {
    const warning = { code: 'VOLUME_BUSY', detail: 'held' };
    const leader = leading(running({ wantsToLeave: true, warning }, { offers: { n3: OFFER } }));
    expect(leader.plan()).toEqual(['join n3']);
  });

  it('go on while a member that wants to leave still owns a group', () => {
    const leader = leading(running({ wantsToLeave: true }, { offers: { n3: OFFER } }));
    expect(leader.withGroup({ owner: 'n2' }).plan()).toEqual(['join n3']);
  });

  it.each<[string, (leader: VolumeLeader) => unknown]>([
    [
      'another volume recovers',
      (leader) => leader.commit(offered, another(volume('recovering', [member(1)]))),
    ],
    ['a command for another volume is under way', (leader) => leader.inFlight.add('volume:other')],
    [
      'the leader has applied no entry of its term',
      (leader) => Object.assign(leader, { appliedOwnTerm: false }),
    ],
    ['the daemon of a member is away', (leader) => Object.assign(leader.seen, { n2: NO_DAEMON })],
  ])('wait while %s', (_, hinder) => {
    const leader = new VolumeLeader([offered, another(running())]);
    expect(leader.plan()).toEqual(['join n3']);
    hinder(leader);
    expect(leader.plan()).toEqual([]);
  });

  it('wait for a removal, which happens in all volumes at once', () => {
    const leader = new VolumeLeader([offered, another(running())], { n2: dead() });
    expect(leader.plan()).toEqual(['remove n2', 'remove n2']);
    leader.inFlight.add('volume:shared');
    expect(leader.plan()).toEqual(['remove n2']);
  });
});

describe('a node with an offer', () => {
  const deaf = alive({ links: { 'net-a': { state: 'alive', silentMs: 0, hearsUs: false } } });
  const only = aVolume({ interconnect: 'net-a', nodes: ['n1', 'n2'] });
  const offered = (change: Partial<VolumeState> = {}) =>
    running({}, { offers: { n3: OFFER }, ...change });
  const why = (leader: VolumeLeader, node: string) =>
    whyNotMember(leader.input(), leader.state.volumes?.['shared'] ?? expect.fail(), node)?.code;

  it('waits for its turn, and a member waits for nothing', () => {
    const leader = leading(offered());
    expect([why(leader, 'n3'), why(leader, 'n2')]).toEqual(['VOLUME_CHANGING', undefined]);
  });

  it.each<[string, readonly VolumeState[], Seen]>([
    ['NODE_NOT_ALLOWED', [offered({ definition: only })], alive()],
    ['IN_MAINTENANCE', [offered({ mode: 'maintenance' })], alive()],
    ['NODE_DEAD', [offered()], alive({ state: 'suspect' })],
    ['DOES_NOT_HEAR_LEADER', [offered()], deaf],
    ['INVALID_DEFINITION', [offered(), another(running(), 'net-b')], alive()],
    ['DISK_PATHS_LOST', [offered({ offers: { n3: { ...OFFER, ...BROKEN } } })], alive()],
    ['PREFLIGHT_UNKNOWN', [offered()], alive({ incarnation: 2 })],
  ])('does not join: %s', (code, volumes, n3) => {
    const leader = new VolumeLeader(volumes, { n3 });
    expect([why(leader, 'n3'), leader.plan()]).toEqual([code, []]);
  });

  it('joins beside an unmounted volume on another interconnect', () => {
    const leader = new VolumeLeader([offered(), another(volume('unmounted', []), 'net-b')]);
    expect(leader.plan()).toEqual(['join n3']);
  });
});
