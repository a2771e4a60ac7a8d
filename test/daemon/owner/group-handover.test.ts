/** What the guardian holds for the next daemon, and when this daemon may end. The test plays lease and agents. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { GroupHandover, type HandoverFacts } from '../../../src/daemon/owner/group-handover.ts';
import { handoverSchema } from '../../../src/daemon/owner/handover.ts';
import type { GroupResources } from '../../../src/owner/group-resources.ts';
import type { RunEffect, RunEvent } from '../../../src/owner/run-types.ts';
import { begin, play, RESOURCES } from '../../owner/a-run.ts';
import { aNode } from '../a-node.ts';

const OWNERSHIP = { group: 'g', epoch: 7 } as const;
const ORIGIN = { epoch: 7, reason: 'failover', previousOwner: 'node2', foundClean: true } as const;
const FACTS: HandoverFacts = {
  context: {
    ...OWNERSHIP,
    node: 'node1',
    nodeNumber: 1,
    clusterId: 'lab',
    reason: 'failover',
    previousOwner: 'node2',
    resources: RESOURCES,
    predecessorFenced: false,
    lastEpoch: 7,
  },
  definition: { group: 'g', resources: RESOURCES, preferred: [] },
  unproven: [],
  rule: { isDiskFenced: true, longestGrace: 'long' },
  staysUp: true,
};
const WITHDRAWAL = { kind: 'handover', ...OWNERSHIP, handover: null };
const WINDOW_MS = 10_000;

type Options = {
  /** Default: a new daemon comes at once. */
  readonly comebackMs?: number;
  /** The group is inherited, with this promise of the earlier daemon. */
  readonly awaitsDaemon?: boolean;
};

/** A group whose actions end only in `finish`. */
class Group {
  readonly lease = { isSettled: true, leftMs: WINDOW_MS };
  readonly cover = { isLapsed: false, isExtended: false, isFrozenForLong: (): boolean => false };
  readonly resources: GroupResources;
  readonly handover: GroupHandover;
  readonly #effects: RunEffect[];

  constructor({ comebackMs = 0, awaitsDaemon }: Options = {}) {
    const how = awaitsDaemon === undefined ? {} : { adopts: { canFreeze: true } };
    const { run: resources, effects } = begin(0, RESOURCES, 1, how);
    const lease = Object.assign(this.lease, { remainingMs: () => this.lease.leftMs });
    const group = { resources, cover: this.cover, origin: ORIGIN, awaitsDaemon };
    this.resources = resources;
    this.handover = new GroupHandover(aNode({ comebackMs, lease }), group);
    this.#effects = [...effects];
    this.step({ kind: 'lease', state: 'serve' });
  }

  step(event: RunEvent): void {
    this.#effects.push(...this.resources.step(event, 0));
  }

  finish(): this {
    play(this.resources, this.#effects.splice(0));
    return this;
  }

  lapse(): void {
    Object.assign(this.cover, { isLapsed: true, isExtended: false });
    this.step({ kind: 'lease', state: 'suspend', isDiskFenced: true });
  }

  renew(): void {
    this.cover.isLapsed = false;
    this.step({ kind: 'lease', state: 'resume' });
  }

  update(facts: Partial<HandoverFacts> = {}) {
    return this.handover.update({ ...FACTS, ...facts }, 0);
  }

  isReadyAfterUpdate(facts: Partial<HandoverFacts> = {}): boolean {
    this.update(facts);
    return this.handover.isReadyForRestart;
  }
}

/** It serves, and its guardian knows all. */
function serving(options?: Options): Group {
  const group = new Group(options).finish();
  group.update();
  return group;
}

describe('the guardian', () => {
  it('gets a handover when the group is completely up, and only once', () => {
    const group = new Group();
    expect(group.update()).toBeNull();
    const news = group.finish().update();
    const state = { definition: FACTS.definition, ...ORIGIN, unmanaged: [] };
    const handover = { node: 'node1', nodeNumber: 1, state, awaitsDaemon: true, isExtended: false };
    expect(news).toEqual({ kind: 'handover', ...OWNERSHIP, handover });
    expect(handoverSchema.parse(news?.handover)).toEqual(handover);
    expect(group.update()).toBeNull();
  });

  it('gets the same handover again when the notes of the agents have changed', () => {
    const group = new Group().finish();
    const first = group.update();
    group.handover.noteChange();
    expect([group.update(), group.update()]).toEqual([first, null]);
  });

  it('gets each change of the handover', () => {
    expect(serving().update({ unproven: ['ledger'] })?.handover?.unproven).toEqual(['ledger']);
  });

  it('loses the handover when the group begins to stop, also a stale one', () => {
    const group = serving();
    group.handover.noteChange();
    group.step({ kind: 'stop' });
    expect([group.update(), group.update()]).toEqual([WITHDRAWAL, null]);
  });

  it('gets none without an extension if a new daemon would come too late', () => {
    const group = new Group({ comebackMs: Infinity }).finish();
    expect(group.update()).toBeNull();
    group.cover.isExtended = true;
    expect(group.update()?.handover).toMatchObject({ awaitsDaemon: false, isExtended: true });
  });

  it('keeps the handover of the earlier daemon during an adoption, and then gets its promise back', () => {
    const group = new Group({ awaitsDaemon: false });
    group.cover.isExtended = true;
    expect(group.update()).toBeNull();
    expect(group.finish().update()?.handover).toMatchObject({ awaitsDaemon: false });
  });

  it('is told to freeze only a group that can be frozen and has the long grace', () => {
    const group = serving();
    group.handover.noteCanFreeze(true);
    expect(group.update()?.freezes).toBe('behind-fence');
    const unfenced = { isDiskFenced: false, longestGrace: 'long' } as const;
    expect(group.update({ rule: unfenced })?.freezes).toBe('completely');
    const short = group.update({ rule: { ...unfenced, longestGrace: 'short' } });
    expect([short?.handover?.node, short?.freezes]).toEqual(['node1', undefined]);
  });

  it('keeps the handover of a lapsed group only while it can freeze that group', () => {
    const group = serving();
    group.handover.noteCanFreeze(true);
    group.update();
    group.lapse();
    expect(group.finish().update()).toBeNull();
    group.handover.noteCanFreeze(false);
    expect(group.update()).toEqual(WITHDRAWAL);
  });
});

describe('the daemon may end for a restart', () => {
  function extended(): Group {
    const group = serving();
    group.cover.isExtended = true;
    expect(group.isReadyAfterUpdate()).toBe(false);
    group.handover.announceRestart(WINDOW_MS);
    expect(group.isReadyAfterUpdate()).toBe(true);
    return group;
  }

  it.each<[string, (group: Group) => unknown]>([
    ['the extension ends', ({ cover }) => Object.assign(cover, { isExtended: false })],
    ['the lease is not settled', ({ lease }) => Object.assign(lease, { isSettled: false })],
    ['half of the time is left', ({ lease }) => Object.assign(lease, { leftMs: WINDOW_MS / 2 })],
    ['the group stops', (group) => group.step({ kind: 'stop' })],
  ])('under an extension, and no longer when %s', (_name, change) => {
    const group = extended();
    change(group);
    expect([group.isReadyAfterUpdate(), group.handover.isRestartAnnounced]).toEqual([false, true]);
  });

  it('unless the group is about to stop with this daemon', () => {
    expect(extended().isReadyAfterUpdate({ staysUp: false })).toBe(false);
  });

  it('also after a second announcement', () => {
    const { handover } = extended();
    handover.announceRestart(WINDOW_MS);
    expect(handover.isReadyForRestart).toBe(true);
  });

  it.each<[string, () => Group]>([
    ['its own group', serving],
    ['a group that it has not adopted yet', () => new Group({ awaitsDaemon: true })],
  ])('when %s has been frozen for long', (_name, make) => {
    const group = make();
    group.handover.noteCanFreeze(true);
    group.handover.announceRestart(WINDOW_MS);
    group.lapse();
    expect(group.isReadyAfterUpdate()).toBe(false);
    group.cover.isFrozenForLong = () => true;
    expect(group.isReadyAfterUpdate()).toBe(true);
    group.step({ kind: 'superseded' });
    expect(group.isReadyAfterUpdate()).toBe(false);
  });
});

describe('in any order of events', () => {
  const EVENTS: Readonly<Record<string, (group: Group) => unknown>> = {
    finish: (group) => group.finish(),
    lapseOrRenew: (group) => (group.cover.isLapsed ? group.renew() : group.lapse()),
    extend: ({ cover }) => Object.assign(cover, { isExtended: !cover.isLapsed }),
    waitLong: ({ cover }) => Object.assign(cover, { isFrozenForLong: () => cover.isLapsed }),
    restartApplication: (group) => group.step({ kind: 'restart-resource', resource: 'ledger' }),
    noteChange: ({ handover }) => handover.noteChange(),
    canFreeze: ({ handover }) => handover.noteCanFreeze(true),
    cannotFreeze: ({ handover }) => handover.noteCanFreeze(false),
    announceRestart: ({ handover }) => handover.announceRestart(WINDOW_MS),
  };
  const SAFE_STATES = ['started', 'suspending', 'suspended'];

  /** `hears`: whether the guardian gets this news. */
  function check(hears: (news: NonNullable<ReturnType<Group['update']>>) => boolean) {
    const names = fc.array(fc.constantFrom(...Object.keys(EVENTS)), { maxLength: 30, size: 'max' });
    const property = fc.property(names, (events) => {
      const group = new Group();
      let isHeld = false;
      for (const name of events) {
        EVENTS[name]?.(group);
        const news = group.update();
        if (news !== null && hears(news)) isHeld = news.handover !== null;
        const isAdoptable = group.resources
          .states()
          .every(({ state }) => SAFE_STATES.includes(state));
        expect(!isHeld || isAdoptable, 'a handover names only what runs').toBe(true);
        expect(!group.handover.isReadyForRestart || isHeld, 'a restart has a handover').toBe(true);
        expect(group.update(), 'nothing is said twice').toBeNull();
      }
    });
    return fc.assert(property, { seed: 1, numRuns: 200 });
  }

  it('the guardian holds a handover only for what runs, and always before a restart', async () => {
    await expect(check(() => true)).resolves.toBeUndefined();
  });

  it.each([
    ['withdrawal', true, /only what runs/],
    ['handover', false, /a restart has a handover/],
  ])('a guardian that misses each %s is reported', async (_name, hearsHandovers, rule) => {
    const checked = check(({ handover }) => (handover !== null) === hearsHandovers);
    await expect(checked).rejects.toMatchObject({
      cause: { message: expect.stringMatching(rule) },
    });
  });
});
