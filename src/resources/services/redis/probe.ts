/** Asks whether Redis answers. The loading of the data is reported as progress. */
import { basename } from 'node:path';
import { hideWords } from '../../../lib/secrets.ts';
import { readdir, readFile, readlink } from '../../../linux/files.ts';
import { processesBelow } from '../../../linux/process/cgroup.ts';
import { OK, type Outcome } from '../../agent.ts';
import { degraded, refuses, starting } from '../../programs/readiness.ts';
import { as } from '../port.ts';
import { firstLine, probeOf } from '../probe.ts';
import { redisTool } from './installed.ts';

const REPLICA = 'Redis is a replica, so its master can erase its keys; run REPLICAOF NO ONE';
const SCRIPT = 'a script blocks Redis';
/** The start sets these, and a client can change them with CONFIG SET. */
const SYNCING = { appendfsync: 'always', 'no-appendfsync-on-rewrite': 'no' };
/** While it loads, Redis has few files open, and the kernel gives out the lowest free descriptor. */
const MOST_DESCRIPTORS = 256;

export const probe = probeOf({
  async query(site, call) {
    const { directory, run, account } = site;
    const lines = await call(as(account, 'grep', '^requirepass ', `${directory}/redis.conf`));
    const password = /requirepass +(["']?)(.*)\1$/.exec(lines.stdout)?.[2];
    const ask = (...command: readonly string[]) =>
      call(
        as(account, redisTool(site, 'cli'), '-s', `${run}/socket`, ...command),
        password ? { REDISCLI_AUTH: password } : {},
      );
    // A client's script can put any amount of any text into the section of the error statistics.
    const { status, stdout, stderr } = await ask('info', 'persistence');
    const info = fieldsOf(stdout);
    const loaded = info.get('loading_loaded_perc');
    if (loaded !== undefined) return starting(`loading_loaded_perc:${loaded}`);
    if (info.get('aof_last_write_status') === 'err') return degraded('Redis cannot write its log');
    if (info.get('loading') === '0') {
      const replication = fieldsOf((await ask('info', 'replication')).stdout);
      if (replication.get('role') === 'slave') return degraded(REPLICA);
      return judgeSyncing((await ask('config', 'get', '*appendfsync*')).stdout);
    }
    const output = stdout || stderr || `redis-cli ended with status ${status}`;
    // If AUTH was renamed, Redis quotes its arguments.
    const message = hideWords(output, password ? [password] : []);
    if (message.startsWith('BUSY')) return starting(SCRIPT);
    return /^(NOAUTH|NOPERM|ERR) /.test(message) ? degraded(message) : refuses(message);
  },

  greeting: () => ({ request: 'PING\r\n', fromLoopback: true }),

  async judge(answer, { cgroup }) {
    const loading = cgroup ? await fileBeingLoaded(cgroup) : null;
    if (loading !== null) return starting(loading);
    if (answer.startsWith('-LOADING')) return starting('Redis loads its data');
    if (answer.startsWith('-BUSY')) return starting(SCRIPT);
    return /^(\+PONG|-NOAUTH)/.test(answer) ? OK : degraded(firstLine(answer).slice(1));
  },
});

/** `settings` has names and values on alternate lines. It has neither if CONFIG is disabled. */
function judgeSyncing(settings: string): Outcome {
  const lines = settings.split('\n').map((line) => line.trim());
  const changed = Object.entries(SYNCING).find(
    ([name, value]) => lines.includes(name) && lines[lines.indexOf(name) + 1] !== value,
  );
  if (changed === undefined) return OK;
  return degraded(`a failover can lose acknowledged writes; run CONFIG SET ${changed.join(' ')}`);
}

function fieldsOf(info: string): ReadonlyMap<string, string> {
  const lines = info.split('\n').map((line) => line.trimEnd().split(':'));
  return new Map(lines.map(([name = '', value = '']) => [name, value]));
}

/**
 * Redis tells only a client that has logged in that it is loading, so this asks the kernel. Redis is loading while it
 * reads a file of data, and has not yet opened its log for writing. Returns how far it has come, or null.
 */
async function fileBeingLoaded(cgroup: string): Promise<string | null> {
  let progress: string | null = null;
  for (const pid of processesBelow(cgroup)) {
    // A process may end, or close a file, at any moment.
    const descriptors = await readdir(`/proc/${pid}/fd`).catch(() => []);
    for (const fd of descriptors.filter((name) => Number(name) < MOST_DESCRIPTORS)) {
      const path = await readlink(`/proc/${pid}/fd/${fd}`).catch(() => '');
      if (!/\.(aof|rdb)$/.test(path)) continue;
      const info = await readFile(`/proc/${pid}/fdinfo/${fd}`, 'utf8').catch(() => '');
      const [, position = '0', accessMode = '0'] =
        /pos:\s*(\d+)\sflags:\s*\d*(\d)/.exec(info) ?? [];
      if (accessMode !== '0') return null;
      progress = `${position} bytes of ${basename(path)} are loaded`;
    }
  }
  return progress;
}
