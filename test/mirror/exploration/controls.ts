/** Negative controls. Each takes one rule away, and names the harm that the search must then find. */
import { mirrorOf } from '../../../src/cluster/mirror.ts';
import type { Situation } from '../../../src/mirror/situation.ts';
import { generationOf, SHOP } from '../mirrored-cluster.ts';
import { REAL, type Rules } from './core.ts';
import type { Scope } from './explorer.ts';
import { OLD_IMAGE, QUIET } from './scopes.ts';
import type { Harm } from './world.ts';

type Control = { readonly rules: Rules; readonly scope: Scope; readonly harm: Harm };

/** The core takes a rule as met, because it is shown a false situation. */
function deceived(change: (situation: Situation) => Situation): Rules {
  return { ...REAL, step: (state, event, situation) => REAL.step(state, event, change(situation)) };
}

const dropsBeforeCommit = deceived((situation) => {
  const { standing, facts } = situation;
  if (facts.link?.isOpen !== false) return situation;
  return { ...situation, standing: { ...standing, isPeerCurrent: false, pairing: null } };
});

const skipsFence = deceived((situation) =>
  situation.demand === 'start'
    ? { ...situation, facts: { ...situation.facts, export: 'none' } }
    : situation,
);

/**
 * It sees an owner where there is none any more, so it never fails its held writes. It also overlooks that its leg
 * lacks the generation of the takeover.
 */
const neverGivesUp = deceived((situation) => {
  const { standing, facts } = situation;
  if (facts.stack === null) return situation;
  const generation = generationOf(0, 0);
  return { ...situation, standing: { ...standing, owner: 'self', isCurrent: true, generation } };
});

const acceptsEndedPairing: Rules = {
  ...REAL,
  apply: (state, index, { command }) => {
    const mirror = mirrorOf(state, SHOP);
    if (command.kind !== 'mirror-synced' || mirror === null)
      return REAL.apply(state, index, { command });
    const pairing = { id: command.pairing, source: command.node };
    return REAL.apply({ ...state, mirrors: { 'shop/mirror': { ...mirror, pairing } } }, index, {
      command,
    });
  },
};

/** It sees the table `copying` at the end of each checkpoint. A failed write of the generation would also save it. */
const trustsEachCheckpoint: Rules = {
  ...REAL,
  flaw: 'generation-without-link',
  step: (state, event, situation) => {
    const { stack } = situation.facts;
    if (event.kind !== 'ended' || event.end.kind !== 'checkpointed' || stack === null)
      return REAL.step(state, event, situation);
    const facts = { ...situation.facts, stack: { ...stack, table: 'copying' } } as const;
    return REAL.step(state, event, { ...situation, facts });
  },
};

/** As at feature level 2, it takes a leg whose era has reached the mark. */
const joinsByEra: Rules = {
  ...REAL,
  apply: (state, index, { command }) => {
    const { mark = null, markGeneration: generation } = mirrorOf(state, SHOP) ?? {};
    const passes = command.kind === 'mirror-join' && mark !== null && (command.era ?? 0) >= mark;
    return REAL.apply(state, index, {
      command: passes && generation ? { ...command, generation } : command,
    });
  },
};

/** Neither the core nor the log compares the generation of a leg that takes over. */
const servesByEra: Rules = {
  ...deceived((situation) =>
    situation.facts.stack === null
      ? { ...situation, standing: { ...situation.standing, generation: null } }
      : situation,
  ),
  apply: (state, index, { command }) => {
    if (command.kind !== 'mirror-alone') return REAL.apply(state, index, { command });
    const { generation: _, ...unchecked } = command;
    return REAL.apply(state, index, { command: unchecked });
  },
};

/** It demands a generation that no leg has got yet. */
const demandsTooMuch = deceived((situation) => {
  const { standing } = situation;
  const generation = standing.generation && { ...standing.generation, pairing: Infinity };
  return { ...situation, standing: { ...standing, generation } };
});

const copiesAtOnce = deceived((situation) => ({
  ...situation,
  standing: { ...situation.standing, isPeerStale: false },
}));

const ONE_BREAK: Scope = { ...QUIET, writes: 1, faults: 1, kinds: ['link'] };
const STUCK: Scope = { ...QUIET, writes: 1, faults: 2, kinds: ['stuck', 'link'] };
const TAKEOVER: Scope = { ...QUIET, writes: 1, assigns: 1 };

export const CONTROLS: Readonly<Record<string, Control>> = {
  'a write that one leg fails is held': {
    rules: { ...REAL, flaw: 'no-hold' },
    scope: ONE_BREAK,
    harm: 'lostWrite',
  },
  'a leg is dropped only after the commit': {
    rules: dropsBeforeCommit,
    scope: ONE_BREAK,
    harm: 'lostWrite',
  },
  'an old owner cannot drop the leg of the new one': {
    rules: dropsBeforeCommit,
    scope: TAKEOVER,
    harm: 'lateAcknowledgement',
  },
  'a stale leg has no table that writes to it alone': {
    rules: dropsBeforeCommit,
    scope: TAKEOVER,
    harm: 'staleServes',
  },
  'the export ends before the takeover': { rules: skipsFence, scope: TAKEOVER, harm: 'lateWrite' },
  'a mark flushes what the copy has written': {
    rules: { ...REAL, flaw: 'no-flush' },
    scope: ONE_BREAK,
    harm: 'lostWrite',
  },
  'the copy covers the era of the mark': {
    rules: { ...REAL, flaw: 'half-plan' },
    scope: ONE_BREAK,
    harm: 'unequal',
  },
  'a checkpoint counts only if its flush has reached the other leg': {
    rules: trustsEachCheckpoint,
    scope: { ...QUIET, start: 'created', marks: 1, faults: 1, kinds: ['power'] },
    harm: 'unequal',
  },
  'the guard holds a failed note': {
    rules: { ...REAL, flaw: 'no-guard' },
    scope: { ...QUIET, writes: 1, faults: 2, kinds: ['link', 'disk'] },
    harm: 'unequal',
  },
  'a late mirror-synced is refused': {
    rules: acceptsEndedPairing,
    scope: { ...QUIET, marks: 1, faults: 2, kinds: ['link', 'task'] },
    harm: 'leftOut',
  },
  'the mirror of a stuck daemon is released': {
    rules: { ...REAL, release: () => null },
    scope: STUCK,
    harm: 'stuck',
  },
  'that release does not go on with one leg': {
    rules: { ...REAL, release: ({ stack }) => (stack?.table === 'paired' ? 'drop-leg' : null) },
    scope: STUCK,
    harm: 'lostWrite',
  },
  'a short copy needs the generation of the mark': {
    rules: joinsByEra,
    scope: OLD_IMAGE,
    harm: 'lostWrite',
  },
  'a takeover needs the last generation': {
    rules: servesByEra,
    scope: { ...OLD_IMAGE, assigns: 1 },
    harm: 'lostWrite',
  },
  'a leg needs only the committed generation': {
    rules: demandsTooMuch,
    scope: TAKEOVER,
    harm: 'falseRollback',
  },
  'a copy begins only after its commit': { rules: copiesAtOnce, scope: ONE_BREAK, harm: 'spoiled' },
  'an old owner gives its stack up': {
    rules: neverGivesUp,
    scope: { ...QUIET, assigns: 1 },
    harm: 'stuck',
  },
};
