/** The sentences of `holdfast why VOLUME`: its state, last expulsion, newest generation, and absent nodes. */

import type { ClusterStatus, Explanation, VolumeStatus } from '../api/operator.ts';
import { entryText, mountedOn, mountText } from './entry.ts';
import {
  explanation,
  type History,
  mountTroubles,
  now,
  proven,
  remediesIn,
} from './explanation.ts';

const MOST_ENTRIES = 12;

/** Returns null if there is no such volume. */
export function whyVolume(
  status: ClusterStatus,
  history: History,
  name: string,
): Explanation | null {
  const volume = status.volumes?.find((candidate) => candidate.volume === name);
  if (volume === undefined) return null;
  const own = history.filter((entry) => entry.volume === name);
  const absent = volume.nodes.filter(({ state, code }) => state !== 'mounted' || code !== null);
  const users = status.groups.flatMap(({ group, volumes }) =>
    volumes?.includes(name) ? group : [],
  );
  const sentences = [
    ...notable(volume, own).map((entry) =>
      proven(entry, `${entryText(entry).replace(/^(generation|mounted on) /, capitalised)}.`),
    ),
    ...absent.map((member) =>
      now(
        `${mountText(name, member)}.${member.state === 'expelled' ? fate(volume, member.code) : ''}`,
      ),
    ),
    ...(users.length > 0 ? [now(`Groups on it: ${users.join(', ')}.`)] : []),
  ];
  const troubles = [
    status.quorate ? '' : 'NO_QUORUM',
    [volume.mode, status.mode].includes('standby') ? 'VOLUME_STANDBY' : '',
    volume.retries > 0 ? 'VOLUME_RECOVERY_STUCK' : '',
    ...absent.flatMap(mountTroubles),
  ];
  const answer = [stateText(volume)];
  return explanation({ kind: 'volume', name, answer, remedies: remediesIn(troubles), sentences });
}

const capitalised = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);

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

function fate({ onExpulsion }: VolumeStatus, code: string | null): string {
  if (onExpulsion === 'reset') return ' It resets its machine, and joins again after the boot.';
  if (code === 'VOLUME_NEEDS_RESET') return ' It joins again only after a reset of its machine.';
  return ' It joins again when its kernel has unmounted. `holdfast doctor` on that node says how long that takes.';
}
