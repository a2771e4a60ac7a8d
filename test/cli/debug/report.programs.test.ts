import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { contextOf } from '../../../src/cli/command.ts';
import { report } from '../../../src/cli/debug/report.ts';
import { emptyState, firstState } from '../../../src/cluster/state.ts';
import { createLog } from '../../../src/daemon/raft/io/recovery.ts';
import { definition, resource } from '../../cluster/a-cluster.ts';
import { answeringDaemon } from '../answering.ts';

const EXAMPLE = parse(
  readFileSync(new URL('../../../config/three-nodes.yaml', import.meta.url), 'utf8'),
);
const TRACE = 'trace/00000001-20260101T000000Z.ndjson.gz';
const here = answeringDaemon();
const at = (name: string) => join(here.directory, name);
const tar = (...argv: string[]) =>
  String(execFileSync('tar', ['-zf', at('report'), ...argv], { maxBuffer: 1 << 26 }));
const write = () =>
  report({ ...contextOf({ socket: here.socket }), print: () => undefined }, at('report'), {
    config: at('config'),
    node: 'node1',
  });

const parameters = {
  environment: ['PASS=SESAME-variable'],
  command: ['psql', 'pg://u:SESAME-url@h'],
};
const web = firstState({
  ...definition('web'),
  resources: [{ ...resource('app', 'application'), parameters }],
});

beforeEach(() => {
  const notifications = [{ webhook: 'https://example.org/SESAME-hook' }];
  const config = {
    ...EXAMPLE,
    'data-directory': here.directory,
    log: { file: at('messages') },
    notifications,
    'x-common': { recover: ['SESAME-anchor'] },
    groups: [{ name: 'g', resources: [{ type: 'steps', start: ['login', 'SESAME-file'] }] }],
  };
  writeFileSync(at('config'), `# SESAME-comment\n${stringify(config)}`);
  mkdirSync(at('trace'));
  writeFileSync(at(TRACE), '');
  writeFileSync(at('trace/identity.key'), 'SESAME-key');
  writeFileSync(at('messages'), 'login with SESAME-variable or SESAME-url failed\n');
});

it('holds log, trace, state and history, but no secret, not even a quoted one', async () => {
  const { planSnapshot, clusterStatus } = here.daemon;
  here.daemon.planSnapshot = { ...planSnapshot, state: { ...planSnapshot.state, groups: { web } } };
  here.daemon.clusterStatus = { ...clusterStatus, why: 'it said SESAME-variable' };
  await write();
  for (const name of [TRACE, 'log.txt', 'state.json', 'history.json', 'configuration.json'])
    expect(tar('-t')).toContain(name);
  expect(tar('-xO')).toContain('login with (hidden) or (hidden) failed');
  expect(tar('-xO')).not.toContain('SESAME');
  expect(statSync(at('report')).mode & 0o777).toBe(0o600);
});

it('leaves out a faulty configuration, in which a secret may stand anywhere', async () => {
  const resources = [{ name: 'app', type: 'application', environment: ['PASS=SESAME'] }];
  writeFileSync(at('config'), stringify({ ...EXAMPLE, groups: [{ name: 'web', resources }] }));
  await write();
  expect(tar('-xO')).toContain('configuration, log file and trace (CONFIG_');
  expect(tar('-xO')).not.toContain('SESAME');
});

it('says what is missing without a daemon, and overwrites no file', async () => {
  await here.stop();
  await write();
  await expect(write()).rejects.toThrow('REPORT_NOT_WRITTEN');
  expect(tar('-xO')).toContain('status.json (DAEMON_UNREACHABLE)');
  expect(tar('-t')).toContain(TRACE);
  expect(tar('-xO')).not.toContain('SESAME');
});

it('learns the secrets from the stored log if no daemon runs', async () => {
  await here.stop();
  const owner = { dataDirectory: here.directory, clusterId: EXAMPLE.cluster, node: 'node1' };
  await createLog(owner, { ...emptyState, groups: { web } });
  await write();
  expect(tar('-t')).toContain('stored-state.json');
  expect(tar('-xO')).toContain('login with (hidden) or (hidden) failed');
  expect(tar('-xO')).not.toContain('SESAME');
});
