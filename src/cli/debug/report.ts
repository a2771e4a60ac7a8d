/**
 * `holdfast debug report` packs what this node knows about an incident into one archive. It works without a daemon and
 * without a majority: the archive then says which parts are missing.
 *
 * The archive holds no key, no log of Raft and no output file of an application. `report-secrets.ts` cleans each text.
 * The trace is masked already.
 */
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises';
import { hostname, release, tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { HISTORY_LIMIT } from '../../cluster/state.ts';
import { loadConfig } from '../../config/load.ts';
import { readConfigText, Source } from '../../config/source.ts';
import type { NodeConfig } from '../../config/types.ts';
import { traceFiles } from '../../daemon/trace/trace-file.ts';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { releaseVersion } from '../../linux/host/release.ts';
import { createFile, pin } from '../../linux/host/trusted-path.ts';
import { run } from '../../linux/process/run.ts';
import type { Answer } from '../../operator/api/operator.ts';
import { type CommandContext, printResult } from '../command.ts';
import { Secrets } from './report-secrets.ts';

const FOLDER = 'holdfast-report';
const LOG_BYTES = 4 << 20;
const JOURNAL = ['journalctl', '--quiet', '--output=short-iso-precise', '--lines=10000'];
/**
 * What the daemon and its guardian have printed, or systemd has said about them. `--unit` would add all that the
 * applications send to syslog, if they run below the unit's cgroup.
 */
const OWN_ENTRIES = [
  '_SYSTEMD_UNIT=holdfast.service',
  '_TRANSPORT=stdout',
  'SYSLOG_IDENTIFIER=holdfast',
  'SYSLOG_IDENTIFIER=guardian',
  '+',
  '_PID=1',
  'UNIT=holdfast.service',
];
const COMMANDS = {
  'journal.txt': [...JOURNAL, ...OWN_ENTRIES],
  'kernel.txt': [...JOURNAL, '--priority=warning', '_TRANSPORT=kernel'],
  'addresses.txt': ['ip', 'address'],
  'disks.txt': ['lsblk', '--output=NAME,TYPE,SIZE,WWN,MOUNTPOINT'],
} as const;
/** The lock manager logs each step of a recovery, below the priority of a warning. */
const VOLUME_LOG = [...JOURNAL, '--grep=dlm|gfs2', '_TRANSPORT=kernel'];

/** These parts may quote a parameter. */
const QUOTING = ['journal.txt', 'log.txt', 'status.json', 'history.json', 'outages.json'];

type ReportOptions = { readonly config: string; readonly node?: string };

/** @throws {HoldfastError} REPORT_NOT_WRITTEN */
export async function report(
  context: CommandContext,
  named: string | undefined,
  options: ReportOptions,
) {
  const takenAt = new Date().toISOString();
  const file =
    named ?? `${FOLDER}-${hostname()}-${takenAt.slice(0, 19).replaceAll(':', '')}.tar.gz`;
  const unwritten = (cause: unknown): never => {
    throw new HoldfastError('REPORT_NOT_WRITTEN', { file, detail: messageOf(cause) }, { cause });
  };
  const stage = await mkdtemp(join(tmpdir(), `${FOLDER}-`)).catch(unwritten);
  try {
    await mkdir(join(stage, FOLDER));
    const missing = await collect(context, join(stage, FOLDER), options);
    const about = {
      takenAt,
      host: hostname(),
      kernel: release(),
      version: releaseVersion(),
      missing,
    };
    await writeFile(join(stage, FOLDER, 'about.json'), JSON.stringify(about, null, 2));
    await pack(stage, resolve(file));
    return printResult(context, { ok: true, file, missing }, [
      ...missing.map((part) => `missing: ${part}`),
      `Wrote ${file}. Run this on the other nodes too.`,
      'It holds names and addresses, but no keys and no values of parameters.',
      'Logs and history can quote a program that failed to start. Read them before you send it.',
    ]);
  } catch (cause) {
    return unwritten(cause);
  } finally {
    await rm(stage, { recursive: true, force: true });
  }
}

/** Returns the parts that could not be read. Only codes are given, because a parser's message may quote a secret. */
async function collect({ client }: CommandContext, folder: string, options: ReportOptions) {
  const missing: string[] = [];
  const attempt = <T>(name: string, work: () => Promise<T>) =>
    work().catch(
      (error: { code?: string }) => void missing.push(`${name} (${error.code ?? 'unreadable'})`),
    );
  const secrets = new Secrets();
  const texts = new Map<string, string | undefined>();
  let { node } = options;
  const questions: Readonly<Record<string, () => Promise<Answer<unknown>>>> = {
    'status.json': () => client.call('status', {}),
    'state.json': () => client.call('snapshot', {}),
    'history.json': () => client.call('history', { limit: HISTORY_LIMIT }),
    'outages.json': () => client.call('outages', { limit: 10 }),
  };
  for (const [name, ask] of Object.entries(questions)) {
    const answer = await attempt(name, ask);
    node ??= answer?.answeredBy;
    texts.set(name, answer && secrets.hide(answer));
  }
  const written = async () =>
    secrets.hideInFile(new Source(options.config, await readConfigText(options.config)).value);
  texts.set('configuration.json', await attempt('configuration.json', written));
  for (const [name, argv] of Object.entries(COMMANDS))
    texts.set(name, await attempt(name, () => outputOf(argv)));
  if (existsSync('/sys/kernel/dlm'))
    texts.set('volumes.txt', await attempt('volumes.txt', () => outputOf(VOLUME_LOG)));
  const config = await attempt('configuration, log file and trace', () =>
    loadConfig(options.config, { node }),
  );
  // In a faulty file, a password may stand below any key.
  if (config === undefined) texts.delete('configuration.json');
  if (config !== undefined && texts.get('state.json') === undefined) {
    const stored = async () => secrets.hide(await readLog(config, join(folder, '..', 'log')));
    texts.set('stored-state.json', await attempt('stored-state.json', stored));
  }
  const logFile = config?.log?.file;
  if (logFile) texts.set('log.txt', await attempt('log.txt', () => endOf(logFile)));
  const trace = config && (config.log?.trace ?? join(config.dataDirectory, 'trace'));
  if (trace && trace !== 'off')
    await attempt('trace', () => copyTrace(trace, join(folder, 'trace')));
  if ((texts.get('state.json') ?? texts.get('stored-state.json')) === undefined) {
    for (const name of QUOTING) texts.delete(name);
    missing.push(
      "the daemon's log (without the state, its passwords cannot be hidden: check and send it yourself)",
    );
  }
  for (const [name, text] of texts) {
    if (text !== undefined)
      await writeFile(join(folder, name), secrets.scrub(text, name.endsWith('.json')));
  }
  return missing;
}

/** Opens a copy, because LevelDB changes the files that it opens, and would lock a starting daemon out. */
async function readLog({ dataDirectory, clusterId, node }: NodeConfig, directory: string) {
  const { survey } = await import('../../daemon/raft/io/recovery.ts');
  await cp(join(dataDirectory, 'log'), directory, { recursive: true, dereference: true });
  const { state, ...log } = await survey({ directory, clusterId, node });
  // The outages are packed, and their messages would escape the search for secrets.
  return { ...log, state: { ...state, outages: undefined } };
}

async function outputOf(argv: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(argv, { timeoutMs: 120_000 });
  if (status !== 0) throw new Error(`${argv[0]}: ${stderr.trim()}`);
  return stdout;
}

/** Whole lines only. Half of a secret would not be recognised. */
async function endOf(path: string): Promise<string> {
  await using log = await pin(path);
  if (!log.facts.isFile()) throw new Error('it is not a regular file');
  await using file = await open(log.handle);
  const position = Math.max(0, (await file.stat()).size - LOG_BYTES);
  const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(LOG_BYTES), position });
  return buffer.toString('utf8', position === 0 ? 0 : buffer.indexOf('\n') + 1, bytesRead);
}

async function copyTrace(from: string, to: string): Promise<void> {
  for (const file of await traceFiles(from)) await cp(file, join(to, relative(from, file)));
}

/** tar opens its output by name, so it writes where only this user can. */
async function pack(stage: string, file: string): Promise<void> {
  const archive = join(stage, 'archive');
  await outputOf(['tar', '--create', '--gzip', '--file', archive, '--directory', stage, FOLDER]);
  await createFile(file, await readFile(archive), 0o600);
}
