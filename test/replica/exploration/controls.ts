/** Negative controls. Each takes one rule away, and names the harm that the search must then find. */
import type { Situation } from '../../../src/replica/situation.ts';
import { REAL, type Rules } from './core.ts';
import type { Scope } from './explorer.ts';
import { FIRST_PAIRING, OLD_IMAGE, QUIET } from './scopes.ts';
import type { Harm } from './world.ts';

type Control = { readonly rules: Rules; readonly scope: Scope; readonly harm: Harm };

/** The core takes a rule as met, because it is shown a false situation. */
function deceived(change: (situation: Situation) => Partial<Situation> | false): Rules {
  const step: Rules['step'] = (state, event, situation) =>
    REAL.step(state, event, { ...situation, ...change(situation) });
  return { ...REAL, step };
}

const flawed = (flaw: Rules['flaw']): Rules => ({ ...REAL, flaw });

/** Its primary goes on alone when the stream has ended, whatever the log says. */
const releasesBeforeCommit = deceived(({ standing, server }) => {
  const isLost = server.kind === 'primary' && server.required !== null && !server.sample?.stream;
  const alone = { owner: 'self', isCurrent: true, isPeerCurrent: false, pairing: null } as const;
  return isLost && { standing: { ...standing, ...alone } };
});

const overlooksStaleLegs = deceived(({ standing }) => ({
  standing: { ...standing, isStale: false, isPeerStale: false },
}));

const blamesStandbyForStop = deceived(({ server }) => {
  const sample = { atMs: 0, position: 0, isInForce: true, isLoginOpen: false, stream: null };
  const isStopping = server.kind === 'primary' && server.required !== null && !server.sample;
  return isStopping && { server: { ...server, sample } };
});

const neverSeesStall: Rules = {
  ...REAL,
  step: (state, event, situation) => REAL.step({ ...state, stall: null }, event, situation),
};

/** The log gets a later generation than the legs have. */
const overstatesGeneration: Rules = {
  ...REAL,
  step: (state, event, situation) => {
    const stepped = REAL.step(state, event, situation);
    const { running } = stepped.state;
    if (running.log?.kind !== 'commit-synced') return stepped;
    const log = { ...running.log, generation: { ...running.log.generation, count: 9 } };
    return { ...stepped, state: { ...stepped.state, running: { ...running, log } } };
  },
};

const TAKEOVER: Scope = { ...QUIET, writes: 1, assigns: 1 };
const DEAD_LINK: Scope = { ...QUIET, writes: 1, faults: 1, kinds: ['link'] };

export const CONTROLS: Readonly<Record<string, Control>> = {
  'a pairing waits for the checkpointer': {
    rules: flawed('no-checkpoints'),
    scope: { ...FIRST_PAIRING, writes: 1 },
    harm: 'lostCommit',
  },
  'commits wait until the log has given the standby up': {
    rules: releasesBeforeCommit,
    scope: DEAD_LINK,
    harm: 'lostCommit',
  },
  'an old owner never goes on alone': {
    rules: releasesBeforeCommit,
    scope: TAKEOVER,
    harm: 'lateAcknowledgement',
  },
  'a takeover checks the generation': {
    rules: flawed('no-check'),
    scope: OLD_IMAGE,
    harm: 'lostCommit',
  },
  'a takeover precedes each promotion': {
    rules: flawed('no-take'),
    scope: TAKEOVER,
    harm: 'staleServes',
  },
  'the log gives a stale leg up before a copy': {
    rules: overlooksStaleLegs,
    scope: TAKEOVER,
    harm: 'overwritten',
  },
  'an old primary is rewound': { rules: flawed('no-rewind'), scope: TAKEOVER, harm: 'diverged' },
  'the login is closed before the commits wait': {
    rules: flawed('login-stays'),
    scope: FIRST_PAIRING,
    harm: 'openLogin',
  },
  'the log gets only a generation that both legs have': {
    rules: overstatesGeneration,
    scope: FIRST_PAIRING,
    harm: 'falseRollback',
  },
  'only a running primary tells that the stream has ended': {
    rules: blamesStandbyForStop,
    scope: { ...QUIET, faults: 1, kinds: ['operator'] },
    harm: 'needless',
  },
  'a stall ends the pairing': { rules: neverSeesStall, scope: DEAD_LINK, harm: 'stuck' },
};
