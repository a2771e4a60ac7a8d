/** Reads `profile:` and `times:`, in the file of a node and in the file of `holdfast apply`. */
import { TIMES_KEYS } from '../cluster/timing.ts';
import { timesSchema } from './schema.ts';
import { readPart, valueAt } from './shape.ts';
import type { Source } from './source.ts';
import { ASSUMED, checkTimes, defaultTimes, FIGURES } from './times.ts';
import { type NodeConfig, PROFILES, type Times } from './types.ts';

/**
 * A file with neither key gets measured times, which begin as `safe`. Single figures replace those of
 * the named profile, or else those of `current`, or else those of `fast`.
 * Returns null if the figures are malformed or contradict each other.
 */
export function readTimes(
  source: Source,
  voters: number,
  current?: Times,
): Pick<NodeConfig, 'profile' | 'times' | 'measured'> | null {
  const raw = valueAt(source.value, 'times');
  const named = PROFILES.find((one) => one === valueAt(source.value, 'profile'));
  if (raw === 'measured' || (raw === undefined && named === undefined)) {
    const profile = named ?? 'safe';
    return { profile, times: defaultTimes(profile, voters), measured: ASSUMED[profile] };
  }
  if (typeof raw === 'string') {
    const remedy = 'write `times: measured`, single figures, or `profile:` with fast or safe';
    source.error('CONFIG_INVALID', ['times'], `\`times\` cannot be ${raw}`, remedy);
    return null;
  }
  const read = raw === undefined ? {} : readPart(source, ['times'], raw, timesSchema);
  if (read === null) return null;
  const profile = named ?? 'fast';
  const times = { ...defaultTimes(profile, voters), ...(named === undefined && current) };
  for (const figure of FIGURES) times[figure] = read[TIMES_KEYS[figure]] ?? times[figure];
  const assumed = {
    latenessMs: read.assume?.lateness ?? ASSUMED[profile].latenessMs,
    roundTripMs: read.assume?.['round-trip'] ?? ASSUMED[profile].roundTripMs,
    syncMs: read.assume?.sync ?? ASSUMED[profile].syncMs,
  };
  // An invited node must use the cluster's times. If the cluster has outgrown them, that is only a warning.
  const errors = checkTimes(times, valueAt(source.value, 'invited') === true ? 1 : voters, assumed);
  // One wrong figure often breaks several rules.
  for (const { figure, detail } of errors.slice(0, 1)) {
    const key = TIMES_KEYS[figure];
    const remedy = `change \`${key}\`, or write \`times: measured\``;
    source.error('TIMES_INCONSISTENT', ['times', key], `this rule is broken: ${detail}`, remedy);
  }
  if (errors.length > 0) return null;
  for (const { figure, detail } of checkTimes(times, voters, assumed)) {
    const key = TIMES_KEYS[figure];
    source.warn(
      ['times', key],
      `this rule is broken: ${detail}`,
      `raise \`${key}\` with \`holdfast apply\``,
    );
  }
  return { profile, times };
}
