/**
 * An owner whose name server falls silent, and whose logs and application lie on a file system that freezes:
 * `node frozen-runner.ts DIRECTORY`, a line of JSON for each chapter. It needs network and mount namespaces of its own.
 */
import { deepEqual, equal, match } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { GROUP, NODES, PATIENT_TIMEOUTS } from '../../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import { removeControlGroups } from '../../../src/demo/cluster/processes.ts';
import { must, works } from '../../resources/support/shell.ts';
import { reporting } from '../../tools/contract/report-line.ts';
import { EmbeddedCluster, HOLDFAST } from '../../tools/demo/embedded-cluster.ts';
import { until } from '../../tools/lab/kernel/index.ts';

const [OWNER] = NODES;
const PROBES = 5;
const APPLICATION = `let probes = 0;
  net.createServer((socket) => socket.on('error', () => {}).end(String(probes++))).listen(7000, '127.0.0.1');
  http.createServer((_, answer) => answer.end(JSON.stringify({ pid: process.pid, probes }))).listen(7001);`;
type Application = { readonly pid: number; readonly probes: number };

const [place = ''] = process.argv.slice(2);
const report = reporting();
must('ip', 'link', 'set', 'lo', 'up');

const frozen = join(place, 'frozen');
mkdirSync(frozen);
must('mkfs.ext4', '-q', `${frozen}.image`, '32M');
must('mount', '-o', 'loop', `${frozen}.image`, frozen);
for (const name of ['output', 'application']) mkdirSync(join(frozen, name));
// It thaws the file system even if this process is killed.
const thaw = spawn('sh', ['-c', 'timeout 500 cat; fsfreeze --unfreeze "$0"', frozen], {
  stdio: ['pipe', 'ignore', 'ignore'],
  detached: true,
});

for (const [name, text] of [
  ['hosts', '127.0.0.1 application.test\n'],
  ['resolv.conf', 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n'],
] as const) {
  writeFileSync(join(place, name), text);
  must('mount', '--bind', join(place, name), `/etc/${name}`);
}
const questions: string[] = [];
const nameServer = createSocket('udp4', (question) => questions.push(String(question)));
nameServer.bind(53, '127.0.0.1').unref();

const cluster = await EmbeddedCluster.lay(join(place, 'cluster'), { timeouts: PATIENT_TIMEOUTS });
const file = parse(readFileSync(cluster.config.path, 'utf8'));
const parameters = {
  command: [process.execPath, '-e', APPLICATION],
  directory: join(frozen, 'application'),
  readiness: { tcp: 'application.test:7000' },
};
file.groups[0].resources.splice(1, 2, { name: 'server', type: 'application', ...parameters });
writeFileSync(cluster.config.path, stringify(file));
symlinkSync(join(frozen, 'output'), join(cluster.config.dataOf(OWNER), 'output'));
const logFile = join(frozen, 'daemon.log');
const log = () => readFileSync(logFile, 'utf8');

function application(what: string, holds: (now: Application) => boolean): Promise<Application> {
  const look = async () => {
    const answer = await fetch('http://127.0.0.1:7001').catch(() => null);
    const now = (await answer?.json()) as Application | undefined;
    return now !== undefined && holds(now) && now;
  };
  return until(look, { what, limitMs: PATIENCE_MS, intervalMs: 200 }, () => log().slice(-3_000));
}

async function staysAndIsProbed({ pid, probes }: Application, epoch: number): Promise<void> {
  const later = await application('more probes', (now) => now.probes >= probes + PROBES);
  equal(later.pid, pid);
  const { groups } = await cluster.seen(OWNER, 'it serves', (status) => {
    return status.groups[0]?.phase === 'serving';
  });
  deepEqual([groups[0]?.group, groups[0]?.owner, groups[0]?.epoch], [GROUP, OWNER, epoch]);
}

try {
  await cluster.startSan();
  for (const node of NODES)
    cluster.startDaemon(node, HOLDFAST, node === OWNER ? ['--log-file', logFile] : []);
  const { epoch } = await cluster.served();
  const first = await application('the application', () => true);

  await report('keeps its application while no name server answers', async () => {
    writeFileSync(join(place, 'hosts'), '');
    const isAsked = () => questions.some((question) => question.includes('application'));
    await until(isAsked, { what: 'a question to the name server', limitMs: PATIENCE_MS });
    await staysAndIsProbed(await application('it', ({ pid }) => pid === first.pid), epoch);
  });

  must('fsfreeze', '--freeze', frozen);
  const logBefore = log();

  await report('answers, and restarts its application, while its logs are frozen', async () => {
    process.kill(cluster.pidOf(OWNER), 'SIGHUP');
    process.kill(first.pid, 'SIGKILL');
    const second = await application('a new application', ({ pid }) => pid !== first.pid);
    await staysAndIsProbed(second, epoch);
    equal(log(), logBefore);
  });

  await report('writes the waiting lines after the thaw', async () => {
    must('fsfreeze', '--unfreeze', frozen);
    // The lines arrive in several writes.
    const isWritten = () =>
      log().includes('the log file was reopened') && log().includes('SIGKILL');
    await until(isWritten, { what: 'the log goes on', limitMs: PATIENCE_MS });
    match(log().slice(logBefore.length), /SIGKILL/);
  });
} finally {
  works('fsfreeze', '--unfreeze', frozen);
  thaw.stdin.end();
  cluster.down();
  await removeControlGroups(cluster.config.clusterId);
}
