/** The rules of the protocol. Each has a patch that takes it out of the source, and the harm that must follow. */
import { registerHooks } from 'node:module';
import type { SCOPES } from './scopes.ts';
import type { Harm, Protocol } from './world.ts';

export type Rule = {
  readonly name: string;
  /** The text must stand exactly once in the file. */
  readonly patch: readonly [file: string, find: string, replace: string];
  readonly scope: keyof typeof SCOPES;
  readonly harm: Harm;
};

const LOG = 'cluster/apply/volume-generation.ts';
const RUN = 'volume/member-run.ts';

export const RULES: readonly Rule[] = [
  {
    name: 'all members stop before any starts',
    patch: [LOG, "step !== 'stopped' || node === fencer", 'node === fencer'],
    scope: 'join',
    harm: 'early-start',
  },
  {
    name: 'the start waits for the fence',
    patch: [LOG, ' || node === fencer', ''],
    scope: 'one-of-three',
    harm: 'late-write',
  },
  {
    name: 'the start waits for the lease of the dead',
    patch: ['volume/plan.ts', '=> !isSuspended', '=> false'],
    scope: 'one-of-two',
    harm: 'stale-read',
  },
  {
    name: 'a failure alone does not prove the suspension',
    patch: [LOG, '{ failure: failure ??', '{ isSuspended: true, failure: failure ??'],
    scope: 'one-of-two',
    harm: 'stale-read',
  },
  {
    name: 'a member waits for the committed start',
    patch: [
      RUN,
      "? 'fence' : null",
      "? 'fence' : start < generation && gone.length > 0 ? 'start' : null",
    ],
    scope: 'one-of-two',
    harm: 'stale-read',
  },
  {
    name: 'a new generation needs new reports',
    patch: [
      LOG,
      "({ ...member, step: 'none' })",
      "({ ...member, step: member.step === 'stopped' ? member.step : 'none' })",
    ],
    scope: 'join',
    harm: 'stuck',
  },
  {
    name: 'a report counts only in its generation',
    patch: [LOG, 'report.generation !== volume.generation', 'false'],
    scope: 'join',
    harm: 'stuck',
  },
  {
    name: 'a new generation inherits unfinished deaths',
    patch: [
      LOG,
      'retries: change ===',
      'gone: volume.gone.filter((former) => former.node === node), retries: change ===',
    ],
    scope: 'retry',
    harm: 'no-replay',
  },
  {
    name: 'the first joiner fences',
    patch: [LOG, '!isFirst && gone', 'isFirst || gone'],
    scope: 'join',
    harm: 'late-write',
  },
  {
    name: 'a joiner counts as dead once it was started',
    patch: [
      LOG,
      "if (status === 'joining') return",
      "if (status === 'joining' || status === 'mounting') return",
    ],
    scope: 'join',
    harm: 'late-write',
  },
  {
    name: 'a fencer spares newer keys',
    patch: [RUN, 'dead, newestEpoch }', 'dead, newestEpoch: 99 }'],
    scope: 'first-joiners',
    harm: 'member-fenced',
  },
  {
    name: 'a joiner starts only with a lease',
    patch: [RUN, 'this.wasStarted || hasLease', 'true'],
    scope: 'join',
    harm: 'stale-read',
  },
  {
    name: 'a member unblocks only after a replay',
    patch: [RUN, ' && isReplayed', ''],
    scope: 'one-of-two',
    harm: 'no-replay',
  },
  {
    name: 'an expelled member waits for its fence',
    patch: [RUN, 'hasFencer && awaitsFence', 'false'],
    scope: 'one-of-two',
    harm: 'late-write',
  },
  {
    name: 'a late joiner does not count as fenced',
    patch: [RUN, 'hasFencer && this.wasStarted', 'hasFencer'],
    scope: 'join',
    harm: 'late-write',
  },
  {
    name: 'a new daemon starts no generation again',
    patch: [RUN, ' || stop < generation) return null', ') return null'],
    scope: 'new-daemon',
    harm: 'early-start',
  },
  {
    name: 'a new daemon reports a stopped lock manager',
    patch: [RUN, '&& isStopped', '&& false'],
    scope: 'one-of-two',
    harm: 'stuck',
  },
  {
    name: 'a group waits for the removal of its owner',
    patch: ['cluster/volume-queries.ts', '[...members, ', '['],
    scope: 'group',
    harm: 'two-owners',
  },
  {
    name: 'a group waits for the fence of its owner',
    patch: ['cluster/volume-queries.ts', 'isDead && !isFenced', 'false'],
    scope: 'group',
    harm: 'two-owners',
  },
];

/** The files that are loaded again for each rule: those with a patch, and those between them and the explorer. */
const RELOADED =
  /\/src\/(volume\/(plan|member-run)|cluster\/(apply|apply-volumes|apply-generation|volume-queries))\.ts$/;

/** Null: the real code. @throws RangeError if the patch no longer fits. */
export async function protocolWithout(rule: Rule | null): Promise<Protocol> {
  const query = rule === null ? '' : `?rule=${RULES.indexOf(rule)}`;
  const hooks = registerHooks({
    resolve(specifier, context, next) {
      const found = next(specifier, context);
      const isOwn = context.parentURL?.endsWith(query);
      return isOwn && RELOADED.test(found.url) ? { ...found, url: found.url + query } : found;
    },
    load(url, context, next) {
      const loaded = next(url, context);
      if (rule === null || !url.endsWith(rule.patch[0] + query)) return loaded;
      const [file, find, replace] = rule.patch;
      const pieces = String(loaded.source).split(find);
      if (pieces.length !== 2) throw new RangeError(`not once in ${file}: ${find}`);
      return { ...loaded, source: pieces.join(replace) };
    },
  });
  const load = (file: string) => import(/* @vite-ignore */ `../../../src/${file}${query}`);
  const modules = await Promise.all(
    ['cluster/apply/apply.ts', 'volume/plan.ts', RUN].map(load),
  ).finally(() => hooks.deregister());
  return Object.assign({}, ...modules);
}
