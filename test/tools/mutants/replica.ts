/** Mutants of the safety rules of a replicated database. Reference: src/replica/README.md, "Why it is safe". */
import type { Mutant, TestName } from './mutant.ts';

const PRIMARY = 'src/replica/primary-rules.ts';

const explored = (scope: string): TestName => ({
  file: 'test/replica/exploration/exploration.wide.test.ts',
  test: `is safe and heals after ${scope}`,
});
const stepped = (test: string): TestName => ({ file: 'test/replica/step.test.ts', test });

export const REPLICA: readonly Mutant[] = [
  {
    name: 'replica-releases-before-the-commit',
    file: PRIMARY,
    find: 'if (mayWriteAlone(standing, primary)) {',
    replace: 'if (mayWriteAlone(standing, primary) || whyLost(state, situation, primary)) {',
    breaks: 'Commits wait for the standby until `mirror-alone` is committed.',
    caughtBy: explored('any fault'),
  },
  {
    name: 'replica-is-current-before-it-has-caught-up',
    file: PRIMARY,
    find: '>= lead.position',
    replace: '>= 0',
    breaks: 'A leg becomes current only when it has each commit that did not wait for it.',
    caughtBy: explored('the first pairing'),
  },
  {
    name: 'replica-is-current-without-a-replay',
    file: PRIMARY,
    find: '(stream?.replayed ?? 0)',
    replace: '(stream?.flushed ?? 0)',
    breaks: 'Only the replay shows that a standby can be promoted.',
    caughtBy: stepped('becomes current only when it has replayed'),
  },
  {
    name: 'replica-is-promoted-without-the-log',
    file: 'src/replica/step.ts',
    find: "takeover.kind === 'checked' && isAlone &&",
    replace: "takeover.kind === 'checked' &&",
    breaks: '`mirror-alone` precedes each promotion.',
    caughtBy: explored('a wrong suspicion'),
  },
  {
    name: 'replica-overwrites-a-stale-leg',
    file: 'src/replica/situation.ts',
    find: "isStale: own?.state === 'stale',\n    isPeerStale: other?.state === 'stale',",
    replace: 'isStale: false,\n    isPeerStale: false,',
    breaks: '`mirror-copy` precedes the first write to a stale leg.',
    caughtBy: explored('a wrong suspicion'),
  },
  {
    name: 'replica-follows-any-invitation',
    file: 'src/replica/step.ts',
    find: 'return awaitsInvitation(state, event.pairing)',
    replace: 'return event.pairing > 0',
    breaks: 'A standby overwrites its leg only for its own `mirror-join`, and only once.',
    caughtBy: stepped('follows an invitation only once'),
  },
  {
    name: 'replica-blames-the-standby-for-a-stop',
    file: PRIMARY,
    find: 'must then stay current.\n  if (sample === null) return null;',
    replace:
      "must then stay current.\n  if (sample === null) return required === null ? null : 'a stop';",
    breaks: 'Only an answer of a running primary tells that the stream has ended.',
    caughtBy: explored('any fault'),
  },
  {
    name: 'replica-opens-the-login-again',
    file: PRIMARY,
    find: " || state.running.work?.kind === 'open'",
    replace: '',
    breaks: 'The login is closed while both legs are current.',
    caughtBy: explored('the death of a daemon'),
  },
  {
    name: 'replica-outruns-a-late-pairing',
    file: PRIMARY,
    find: 'isDue && mayWriteAlone(standing, primary)',
    replace: 'isDue && !standing.isPeerCurrent',
    breaks: 'Each current leg has reached the committed generation.',
    caughtBy: stepped('gets no generation alone'),
  },
];
