/** nginx's part in `services/changed-settings.ts`. Each reading of the settings runs its own check, `nginx -T`. */
import { isIP } from 'node:net';
import { uptime } from 'node:os';
import { dirname } from 'node:path';
import { readFile } from '../../../linux/files.ts';
import { childrenOf, processStat } from '../../../linux/process/process.ts';
import { pidIn } from '../../programs/application/pid-file.ts';
import { areUnchangedSince } from '../changed-settings.ts';
import { addedAddress } from '../opening.ts';
import type { Settings, Site } from '../port.ts';
import { directivesIn } from './places.ts';

/** The kernel counts the start of a process and its own uptime in hundredths of a second. */
const TICK_MS = 10;
const LISTEN = /^(?:\[(.*)\]|([^:]*[^:\d][^:]*))?:?(\d+)?$/;

/** @param dump what `nginx -T` prints */
export function settingsOf(site: Site, dump: string): Settings {
  return {
    lines: async () => linesIn(dump),
    async untaken(changed, setup) {
      const loadedMs = await lastLoadMs(site);
      if (loadedMs === null) return null;
      const files = dump.match(/(?<=^# configuration file ).+(?=:$)/gm) ?? [];
      // A file may have been removed from the directory of a pattern.
      const folders = files.map(dirname).filter((path) => path.startsWith(`${site.directory}/`));
      const paths = [...new Set([...files, ...folders])];
      return (await areUnchangedSince(loadedMs, paths, setup)) ? [] : changed;
    },
    port: { setting: 'listen', isObeyed: true, values: async () => portsOf(dump, site.ips) },
  };
}

/** Each value begins with the blocks around its directive. */
function linesIn(dump: string): readonly (readonly [string, string])[] {
  const open: string[] = [];
  const lines: [string, string][] = [];
  for (const { words, end } of directivesIn(dump)) {
    if (end === '}') open.pop();
    else if (end === '{') open.push(words.join(' '));
    else lines.push([words[0] ?? '', [...open, ...words].join(' ')]);
  }
  return lines;
}

/** The ports of the `listen` lines that may take a floating address. */
export function portsOf(dump: string, ips: readonly string[]): readonly number[] {
  return [...directivesIn(dump)].flatMap(({ words: [name, place = ''] }) => {
    const match = name === 'listen' && !/^unix:/i.test(place) ? LISTEN.exec(place) : null;
    if (match === null) return [];
    const [, ofVersion6, other, port = '80'] = match;
    const host = ofVersion6 ?? other ?? '*';
    const isElsewhere =
      isIP(host) !== 0 && ips.every((ip) => addedAddress([host], [ip]) !== undefined);
    return isElsewhere && host !== '::' ? [] : Number(port);
  });
}

/** A reload that succeeds replaces all children of the main process. Null: there is none. */
async function lastLoadMs({ run }: Site): Promise<number | null> {
  const startsMs: number[] = [];
  for (const pid of childrenOf(await pidIn(`${run}/pid`))) {
    // A process may end at any moment.
    const title = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    const ticks = processStat(pid)?.startTicks;
    if (ticks !== undefined && /^nginx: worker process(?! is shutting)/.test(title))
      startsMs.push(Date.now() - uptime() * 1_000 + (ticks + 2) * TICK_MS);
  }
  return startsMs.length === 0 ? null : Math.min(...startsMs);
}
