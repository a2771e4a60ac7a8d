/** The sentences of `holdfast why VOLUME`: its state, last expulsion, newest generation, and absent nodes. */

import type { HistoryEntry } from '../../cluster/state.ts';
import type { ClusterStatus, Explanation, VolumeStatus } from '../api/operator.ts';
import { entryText, localTime, mountedOn, mountText } from './entry.ts';
import { mountTroubles, now, proven, remediesIn } from './why.ts';

type History = readonly HistoryEntry[];

/** The kernel's own limit, as measured on Linux 6.1. */
const EXPELLED_UNMOUNT_MS = 635_000;
const MOST_ENTRIES = 12;

/** Returns null if there is no such volume. */
export function whyVolume(
  status: ClusterStatus,
  history: History,
  name: string,
): Explanation | null {
  const volume = status.volumes?.find((one) => one.volume === name);
  if (volume === undefined) return null;
  const own = history.filter((entry) => entry.volume === name);
  const absent = volume.nodes.filter(({ state, code }) => state !== 'mounted' || code !== null);
  const users = status.groups.flatMap(({ group, volumes }) =>
    volumes?.includes(name) ? group : [],
  );
  const sentences = [
    now(stateText(volume)),
    ...notable(volume, own).map((entry) =>
      proven(entry, `${entryText(entry).replace(/^(generation|mounted on) /, capitalised)}.`),
    ),
    ...absent.map((one) =>
      now(`${mountText(name, one)}.${one.state === 'expelled' ? fate(volume, own, one.node) : ''}`),
    ),
    ...(users.length > 0 ? [now(`Groups on it: ${users.join(', ')}.`)] : []),
  ];
  const troubles = [
    status.quorate ? '' : 'NO_QUORUM',
    [volume.mode, status.mode].includes('standby') ? 'VOLUME_STANDBY' : '',
    volume.retries > 0 ? 'VOLUME_RECOVERY_STUCK' : '',
    ...absent.flatMap(mountTroubles),
  ];
  return { kind: 'volume', name, sentences, remedies: remediesIn(troubles) };
}

const capitalised = (words: string) => words.charAt(0).toUpperCase() + words.slice(1);

function stateText(status: VolumeStatus): string {
  const { volume, directory, generation, interconnect, served, why } = status;
  if (!served) return `Volume ${volume} is not served: ${why}.`;
  const where = `Volume ${volume} is mounted at ${directory} on ${mountedOn(status)}, in generation ${generation}.`;
  return `${where} Its locks use ${interconnect}.${why && ` It is ${why}.`}`;
}

/** The newest expulsion up to the end of its recovery, the current generation, and the order of a standby. */
function notable({ generation, mode }: VolumeStatus, own: History): History {
  const from = own.findLastIndex(({ event }) => event === 'volume-expelled');
  const until = own.findIndex(({ event }, at) => at > from && event === 'volume-running');
  const order = mode === 'online' ? null : own.findLast(({ event }) => event === 'volume-mode');
  return own
    .filter((entry, at) => {
      if (/-(started|defined|deleted|mode)$/.test(entry.event)) return entry === order;
      return (
        entry.generation === generation || (from >= 0 && at >= from && (until < 0 || at <= until))
      );
    })
    .slice(-MOST_ENTRIES);
}

function fate({ onExpulsion }: VolumeStatus, own: History, name: string): string {
  if (onExpulsion === 'reset') return ' It resets its machine, and joins again after the boot.';
  const atMs = own.findLast(
    ({ event, node }) => event === 'volume-expelled' && node === name,
  )?.atMs;
  const when =
    atMs === undefined
      ? ''
      : `, so it stays out until ${localTime(atMs + EXPELLED_UNMOUNT_MS)} or later`;
  return ` Its kernel needs ten minutes to unmount${when}. Then it joins again by itself.`;
}
