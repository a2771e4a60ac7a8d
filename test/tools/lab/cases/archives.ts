/** PostgreSQL's WAL archive after I/O errors, and the negative control of its checker. */
import type { Round } from '../loop/round.ts';
import { archiveAll, archived } from '../workloads/archived.ts';
import { type Case, schedule } from './case.ts';
import { afterWrites } from './services.ts';
import { NATIVE } from './sites.ts';

const site = { ...NATIVE, workloads: [archived] };

async function blankSegment(round: Round): Promise<void> {
  const { owner } = round.roles();
  const { name: group, directories } = round.group;
  const archiveNow = `set -e; cd /; ${archiveAll({ group, directory: `${directories[0]}` })}`;
  // The base backup needs the segment that is open now.
  await owner.ok(archiveNow, round.limitMs);
  await afterWrites(round, 10);
  await owner.ok(`${archiveNow}\nhead -c 16M /dev/zero | gzip -1 > $segment`, round.limitMs);
  round.site.hasHadIoErrors = true;
}

export const ARCHIVE_CASES: readonly Case[] = [
  {
    site,
    name: 'archive',
    about: 'the owner has brief I/O errors, and then its group loses the page cache',
    play: schedule('io-errors owner for 100; after 4000 power-loss owner'),
  },
  {
    site,
    name: 'control-archive',
    about: 'a segment of the archive has only zeros',
    play: blankSegment,
    isControlOf: [/^archive: a restore of \S+ lacks \d+ writes/],
  },
];
