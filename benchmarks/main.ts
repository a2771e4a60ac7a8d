/**
 * `npm run bench -- NAME [arguments]`: runs one benchmark and passes its arguments on. Benchmarks
 * measure and assert nothing; the last line of each is one JSON object. What README quotes is made
 * here. Only a run with `--save` changes the tracked files in `results/`.
 */
import { fileURLToPath } from 'node:url';
import { enterSandbox } from '../test/tools/sandbox/sandbox.ts';
import { endWith } from './help.ts';
import { SAVE_VARIABLE } from './results.ts';

const BENCHMARKS: Readonly<Record<string, string>> = {
  mesh: 'what a heartbeat, a frame and a reset cost between two processes: [--untuned]',
  raft: 'what a commit costs: cluster, floor, etcd: [--json] [--rounds N] [--kills N] [--no-etcd]',
  failover: 'how long clients wait, fault by fault, in a laboratory: --help',
  clients: 'what the clients of PostgreSQL, MariaDB and Redis have of a fault: --help',
  steady: 'false alarms of a busy machine: [--minutes N] [--detection D] [--lab native|kernel]',
  living:
    'what clients feel of upgrades, new addresses and new timeouts: [--minutes N] [--detection D]',
  footprint:
    'what an idle node costs: [--members 3,5,9] [--groups 1,10,100,1000] [--empty] [--seconds N] [--limit S]',
  groups: 'how calm a cluster of many groups is: [--groups 10,1000] [--detection D] [--seconds N]',
  records: 'what full records of outages cost: [--groups N] [--snapshots N] [--failovers N]',
  interfaces:
    'what each question costs: [--groups 1,30,300] [--processes N] [--runs N] [--seconds N] [--alone]',
  volume:
    'how long clients wait for a group on its own disk, and on a volume: [--runs N] [--fault F]',
  mirror: 'what a mirrored disk costs, beside DRBD: [--only writes|failovers] [--runs N]',
  moves: 'whether the memory of a daemon levels off: [--moves N]',
  peers:
    'Pacemaker, keepalived and Patroni in the same laboratory: [--runs N] [--peer P] [--tuning T] [--load-seconds N]',
};

/** Those that have a folder. */
const FILES: Readonly<Record<string, string>> = {
  clients: 'clients/main.ts',
  failover: 'failover/main.ts',
  interfaces: 'interfaces/main.ts',
  mirror: 'mirror/main.ts',
  peers: 'peers/main.ts',
  records: 'records/main.ts',
  steady: 'steady/main.ts',
};

const HELP = ['--help', '-h'];
const [name = '', ...rest] = process.argv.slice(2);
const about = Object.hasOwn(BENCHMARKS, name) ? BENCHMARKS[name] : undefined;
if (about === undefined) {
  const lines = Object.entries(BENCHMARKS).map(
    ([benchmark, text]) => `  ${benchmark.padEnd(10)} ${text}`,
  );
  const list = `usage: npm run bench -- NAME [--save] [arguments]\n${lines.join('\n')}`;
  endWith(HELP.includes(name) ? 0 : 2, list);
}
const usage = `usage: npm run bench -- ${name} [--save] [arguments]\n  ${about}`;
const wantsHelp = rest.some((argument) => HELP.includes(argument));
// A benchmark with many options prints its own help.
if (wantsHelp && !about.endsWith('--help')) endWith(0, usage);
if (!wantsHelp) enterSandbox();
// In this process, so that a signal reaches whoever has something to write down.
const url = new URL(FILES[name] ?? `${name}.ts`, import.meta.url);
process.env[SAVE_VARIABLE] = rest.includes('--save') ? '1' : '0';
const ownArguments = wantsHelp ? ['--help'] : rest.filter((argument) => argument !== '--save');
process.argv.splice(1, Infinity, fileURLToPath(url), ...ownArguments);
try {
  await import(url.href);
} catch (error) {
  const { code = '', message } = error as NodeJS.ErrnoException;
  if (!/^(USAGE$|ERR_PARSE_ARGS_)/.test(code)) throw error;
  endWith(2, `${message}\n${usage}`);
}
