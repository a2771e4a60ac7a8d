/**
 * Lets a release write its files, and keeps them in `files/`. `README.md` describes the result.
 * Usage: node test/tools/stored/record.ts COMMIT
 */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { layPrevious } from '../../e2e/support/releases.ts';
import { until } from '../until.ts';
import { gone, jobs, late, stoppedGroups, written } from './groups.ts';
import { LoopbackCluster } from './loopback-cluster.ts';
import {
  clusterOf,
  type Facts,
  folderOf,
  isSince,
  placeOf,
  RELEASES,
  type Release,
} from './releases.ts';

/** Locks, sockets, logs for people, traces, and the reserve of 16 MiB. */
const NOT_KEPT = /\/(LOCK|LOG|LOG\.old|RESERVE|trace|output|[^/]*\.sock[^/]*)$/;

const release = RELEASES.find((known) => known === process.argv[2]);
if (release === undefined) throw new Error(`name one of ${RELEASES.join(', ')} (releases.ts)`);
await record(release);

async function record(release: Release): Promise<void> {
  const scratch = mkdtempSync(join(tmpdir(), 'holdfast-record-'));
  process.env['NODE_COMPILE_CACHE'] = join(scratch, 'cache');
  const files = join(scratch, 'files');
  const program = layPrevious(join(scratch, 'release'), release);
  installDropped(scratch, dirname(dirname(program)));
  const trio = new LoopbackCluster(files, program);
  const pair = new LoopbackCluster(join(files, 'pair'), program);
  try {
    await recordTrio(release, trio, layEager(join(scratch, 'eager'), release));
    if (isSince(release, '483e3789')) await recordPair(release, pair);
    if (isSince(release, 'febdd923')) await recordDisks(release, dirname(program), files);
    rmSync(folderOf(release), { recursive: true, force: true });
    cpSync(files, folderOf(release), { recursive: true, filter: (path) => !NOT_KEPT.test(path) });
  } finally {
    await Promise.all([trio.end('SIGKILL'), pair.end('SIGKILL')]);
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** A release runs with our packages. It finds those that we have dropped one directory higher. */
function installDropped(scratch: string, directory: string): void {
  const { dependencies } = JSON.parse(textIn(join(directory, 'package.json')));
  const dropped = Object.entries(dependencies)
    .filter(([name]) => !existsSync(join(directory, 'node_modules', name)))
    .map(([name, version]) => `${name}@${version}`);
  if (dropped.length === 0) return;
  execFileSync('npm', [
    'install',
    '--ignore-scripts',
    '--no-audit',
    '--prefix',
    scratch,
    ...dropped,
  ]);
}

/** The release, but with a snapshot after every 5 entries instead of 2,000. */
function layEager(directory: string, release: Release): string {
  const program = layPrevious(directory, release);
  const [path = ''] = globSync(`${directory}/src/**/replica.ts`);
  const text = readFileSync(path, 'utf8');
  const eager = text.replace('COMPACT_EVERY = 2_000', 'COMPACT_EVERY = 5');
  if (eager === text) throw new Error(`${path} does not say how often it takes a snapshot`);
  writeFileSync(path, eager);
  return program;
}

async function recordTrio(release: Release, cluster: LoopbackCluster, eager: string) {
  const holdfast = (...argv: readonly string[]) => cluster.run('node1', argv);
  const apply = (content: object) =>
    cluster.run('node1', ['apply', '--yes', '-f', writeDraft(cluster, content)]);
  const stop = (group: string) =>
    isSince(release, 'febdd923') ? holdfast('stop', group) : holdfast('standby', '--group', group);
  const move = async (node: string) => {
    // A node that has just started is not eligible yet.
    const isTaken = () => cluster.attempt('node1', ['move', 'jobs', node]).status === 0;
    await until(isTaken, { limitMs: 60_000, intervalMs: 1_000 });
    await cluster.served('node1', 'jobs', node);
  };
  const define = async (groups: Parameters<typeof written>[1]) => {
    holdfast('maintenance', '--cluster');
    apply({ groups: written(release, groups) });
    for (const { name } of groups) stop(name);
    holdfast('online', '--cluster');
  };

  await found(release, cluster, clusterOf(release));
  await admit(release, cluster, 'node2', eager);
  await admit(release, cluster, 'node3');
  await define([...stoppedGroups(release), gone]);
  apply({ groups: written(release, [jobs(1)]), delete: ['gone'] });
  await cluster.served('node1', 'jobs', 'node1');
  await cluster.end('SIGTERM', ['node2']);
  cluster.startDaemon('node2');
  await cluster.served('node2', 'jobs', 'node1');

  apply({ groups: written(release, [jobs(7)]), capacity: { node1: { memory: 8 } } });
  await move('node2');
  await cluster.end('SIGTERM', ['node3']);
  await define([late]);
  await move('node1');

  const { config } = placeOf(cluster.directory, 'node1');
  appendFileSync(config, stringify({ groups: written(release, stoppedGroups(release)) }));
  const backup = ['backup', join(cluster.directory, 'backup'), '--config', config];
  if (isSince(release, 'febdd923')) holdfast('cluster', ...backup);
  else if (isSince(release, '483e3789')) holdfast(...backup);
  await cluster.served('node2', 'jobs', 'node1');
  const { groups } = await cluster.seen('node1', 'it answers', () => true);
  await cluster.end('SIGKILL');
  rmSync(join(cluster.directory, 'draft.yaml'));
  const peerIdOf = (node: string): string => {
    const text = readFileSync(placeOf(cluster.directory, node).config, 'utf8');
    return new RegExp(`name: ${node}\\b[^]*?peer-id: (\\w+)`).exec(text)?.[1] ?? '';
  };
  const facts: Facts = {
    peerIds: Object.fromEntries(['node1', 'node2', 'node3'].map((node) => [node, peerIdOf(node)])),
    epochs: Object.fromEntries(groups.map(({ group, epoch }) => [group, epoch])),
  };
  writeFileSync(join(cluster.directory, 'facts.json'), `${JSON.stringify(facts, null, 2)}\n`);
}

/** Two nodes and a network witness. */
async function recordPair(release: Release, cluster: LoopbackCluster): Promise<void> {
  const directory = join(cluster.directory, 'witness');
  const address = `127.77.${subnetOf(release)}.9:17401`;
  cluster.start('witness', [
    'witness',
    'serve',
    '--listen',
    address,
    '--data-directory',
    directory,
  ]);
  await found(release, cluster, `pair-${release}`);
  await admit(release, cluster, 'node2');
  const secret = join(directory, 'secret');
  cluster.run('node1', ['witness', 'use', address], existsSync(secret) ? textIn(secret) : '');
  const record = join(directory, `pair-${release}.json`);
  await until(() => existsSync(record) && JSON.parse(textIn(record)).text !== '');
  const draft = writeDraft(cluster, { groups: written(release, [jobs(7)]) });
  cluster.run('node1', ['apply', '--yes', '-f', draft]);
  await cluster.served('node1', 'jobs', 'node1');
  await cluster.end('SIGKILL');
  rmSync(draft);
}

/** No daemon writes these without real disks, so the release's own functions do. */
async function recordDisks(release: Release, source: string, files: string): Promise<void> {
  const moduleAt = (pattern: string) => import(globSync(join(source, pattern))[0] ?? pattern);
  const { encodeLabel, encodeGeneration } = await moduleAt('mirror/label.ts');
  const label = { cluster: clusterOf(release), mirror: 'mirror-1', node: 'node1', leg: 'leg-1' };
  const version = isSince(release, '924a8414') && { version: 2 };
  const blocks = [encodeLabel({ ...label, ...version, legBytes: 2 ** 30, blockBytes: 512 })];
  if (version) blocks.push(encodeGeneration({ lineage: 'lineage-1', pairing: 3, count: 5 }));
  writeFileSync(join(files, 'mirror-leg'), Buffer.concat(blocks));

  const { Setup } = await moduleAt('resources/service*/setup.ts');
  const { mark } = await moduleAt('resources/service*/identity.ts');
  const { renewStamp } = await moduleAt('resources/service*/stamp.ts');
  const setup = new Setup(null, new AbortController().signal);
  const site = { directory: files };
  await mark(site, setup);
  // The next stamp exceeds this one by 1, because it lies in the future.
  const own = { identity: '', stamp: { atMs: 4_000_000_000_000 } };
  await renewStamp({ site, setup, proposeStamp: () => undefined }, own);
}

async function found(release: Release, cluster: LoopbackCluster, name: string): Promise<void> {
  const timeouts = isSince(release, '2363c02e')
    ? ['--detection', '2s', '--lease', '6s']
    : ['--profile', 'safe'];
  setUp(release, cluster, 'node1', ['init', '--cluster', name, ...timeouts]);
  cluster.startDaemon('node1');
  await cluster.seen('node1', 'it votes', ({ members }) => members[0]?.raft === 'voter');
}

async function admit(release: Release, cluster: LoopbackCluster, node: string, program?: string) {
  const invite = () => cluster.attempt('node1', ['invite', '--node', node]).stdout;
  const token = await until(() => /\S{100,}/.exec(invite())?.[0]);
  setUp(release, cluster, node, release === '587d3328' ? ['join', '-'] : ['join'], `${token}\n`);
  cluster.startDaemon(node, program);
  await cluster.seen('node1', `${node} votes`, ({ members }) =>
    members.some((member) => member.node === node && member.raft === 'voter'),
  );
}

/** Runs `init` or `join`. The file gets the default paths instead of this machine's, and one setting. */
function setUp(
  release: Release,
  cluster: LoopbackCluster,
  node: string,
  command: readonly string[],
  input = '',
): void {
  const { config, dataDirectory } = placeOf(cluster.directory, node);
  const host = `${subnetOf(release)}.${node.at(-1)}:17400`;
  const addresses = ['--address', `a=127.77.${host}`, '--address', `b=127.78.${host}`];
  const paths = ['--config', config, '--data-directory', dataDirectory];
  mkdirSync(dirname(config), { recursive: true });
  cluster.run(node, [...command, '--node', node, ...addresses, ...paths], input);
  const text = textIn(config).replace(/^(data-directory|socket|groups):.*\n/gm, '');
  writeFileSync(config, `${text}notifications: [{ command: ["true"], least: critical }]\n`);
}

function writeDraft({ directory }: LoopbackCluster, content: object): string {
  const path = join(directory, 'draft.yaml');
  writeFileSync(path, stringify(content));
  return path;
}

/** Each release has addresses of its own, so that tests of several releases can run at once. */
function subnetOf(release: Release): number {
  return 200 + RELEASES.indexOf(release);
}

function textIn(path: string): string {
  return readFileSync(path, 'utf8');
}
