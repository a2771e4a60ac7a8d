/** Two administrators and their scripts on one running cluster: revisions, several files, pipes, and the API. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { isMap, listAt } from '../../src/config/shape.ts';
import type { Shown } from '../../src/config/shown.ts';
import { GROUP, NODES, PATIENT_TIMEOUTS } from '../../src/demo/cluster/embedded-config.ts';
import type { ApplyAnswer } from '../../src/operator/api/operator.ts';
import { ask } from '../operator/server/unix-client.ts';
import { type EmbeddedCluster, HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { calmOf } from './support/calm.ts';
import { dataFrom, holdfast, LIMIT_MS, on, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const [ADA, BOB] = NODES;
let cluster: EmbeddedCluster;

beforeAll(async () => {
  cluster = await workspace({ timeouts: PATIENT_TIMEOUTS });
  await cluster.start();
  await calmOf(cluster);
});

afterAll(() => cluster.down());

function file(name: string, text: string): string {
  const path = join(cluster.directory, name);
  writeFileSync(path, text);
  return path;
}

const groupText = (name: string, priority: number) =>
  `groups:\n  - name: ${name}\n    priority: ${priority}\n    resources: []\n`;

const post = (node: string, path: string, body: unknown) =>
  ask(cluster.config.socketOf(node), 'POST', path, {
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });

/** As `holdfast show --json` has it. */
async function shown(name?: string): Promise<Shown & { groups: Record<string, unknown>[] }> {
  const { status, json } = await post(ADA, '/v1/show', { name });
  expect(status, JSON.stringify(json)).toBe(200);
  return json['data'] as never;
}

async function define(name: string, priority: number): Promise<void> {
  const reply = await post(BOB, '/v1/apply', parse(groupText(name, priority)));
  expect(reply.status, reply.text).toBe(200);
}

/** Applies the text through a pipe. */
const apply = (node: string, input: string, ...options: readonly string[]) =>
  holdfast(
    cluster,
    ['--socket', cluster.config.socketOf(node), 'apply', '--no-wait', '-f', '-', ...options],
    { input },
  );

describe('a file from show', () => {
  test('is refused after another edit, and applies once it has the new revision', async () => {
    await define('web', 1);
    const text = (await on(cluster, ADA, 'show', 'web')).stdout;
    expect(await dataFrom(cluster, ADA, 'show', 'web')).toEqual(await shown('web'));
    const check = await holdfast(cluster, ['config', 'check', '-'], { input: text });
    expect(check.stdout).toMatch(/^stdin: good, 1 group/);
    const bobs = text.replace('priority: 1', 'priority: 2');
    expect((await apply(BOB, bobs)).status).toBe(EXIT.ok);
    expect((await apply(BOB, bobs)).stdout).toBe('nothing differs\n');
    const adas = text.replace('priority: 1', 'priority: 3');
    const { status, stderr } = await apply(ADA, adas);
    expect(status).toBe(EXIT.refused);
    expect(stderr).toMatch(/^REVISION_MISMATCH.*changed since you read it:\n +priority: 1 → 2\n/s);
    const revision = /has revision (\S+),/.exec(stderr)?.[1];
    const renewed = adas.replace(/revision: .*/, `revision: ${revision}`);
    expect((await apply(ADA, renewed)).stdout).toContain('priority: 2 → 3');
    expect((await apply(BOB, groupText('web', 4))).stdout).toContain('priority: 3 → 4');
  });

  test('stays valid through a move, a restart and the edit of another group', async () => {
    const text = (await on(cluster, ADA, 'show', GROUP)).stdout;
    for (const verb of ['move', 'stop', 'start'])
      expect((await on(cluster, BOB, verb, GROUP)).status, verb).toBe(EXIT.ok);
    await define('web', 5);
    const edited = text.replace('    resources:', '    priority: 7\n    resources:');
    expect((await apply(ADA, edited)).stdout).toContain('priority: 0 → 7');
  });

  test('prunes a group that was removed from it, but none that is newer', async () => {
    await define('old', 1);
    const text = (await on(cluster, ADA, 'show')).stdout.replace(
      / {2}- name: old\n( {4}.*\n)+/,
      '',
    );
    await define('new', 1);
    const refused = await apply(ADA, text, '--prune', '-y');
    expect(refused.stderr).toMatch(/group new has revision .* pruning would delete it/);
    expect((await apply(ADA, `${text}delete: [new]\n`, '--prune', '-y')).status).toBe(EXIT.ok);
    expect(Object.keys((await shown()).revisions ?? {})).toEqual([GROUP, 'web']);
  });
});

test('delete spares a group that was edited while its question was open', async () => {
  await define('asked', 1);
  const command = `"${process.execPath}" "${HOLDFAST}" --socket "${cluster.config.socketOf(ADA)}" delete asked`;
  const child = spawn('script', ['-qec', command, '/dev/null'], { env: cluster.environment });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    output += chunk;
  });
  await vi.waitFor(() => expect(output).toContain('Delete asked?'), LIMIT_MS);
  await define('asked', 2);
  child.stdin.write('yes\n');
  expect((await once(child, 'close'))[0]).toBe(EXIT.refused);
  expect(output).toContain('priority: 1 → 2');
  expect((await on(cluster, ADA, 'delete', '-y', 'asked')).status).toBe(EXIT.ok);
});

describe('of three edits on three nodes at the same moment, exactly one wins', () => {
  async function race(name: string, edit: (node: number) => object): Promise<void> {
    const [before] = (await shown(name)).groups;
    const edits = NODES.map((_, index) => ({ ...before, ...edit(index) }));
    const replies = await Promise.all(
      NODES.map((node, index) => post(node, '/v1/apply', { groups: [edits[index]], yes: true })),
    );
    const codes = replies.map(({ json }) => json['code'] ?? 'won');
    expect(codes.toSorted()).toEqual(['REVISION_MISMATCH', 'REVISION_MISMATCH', 'won']);
    expect((await shown(name)).groups).toMatchObject([edit(codes.indexOf('won'))]);
  }

  test('if they take effect at once', async () => {
    for (let round = 1; round <= 20; round += 1)
      await race('web', (index) => ({ priority: 10 * round + index }));
  });

  test('if they must wait until the group has stopped', async () => {
    const [before] = (await shown(GROUP)).groups;
    const [disk, ...others] = listAt(before, 'resources').filter(isMap);
    const renamed = (index: number) =>
      JSON.parse(JSON.stringify(others).replace('["disk"]', `["disk${index}"]`));
    await race(GROUP, (index) => ({
      resources: [{ ...disk, name: `disk${index}` }, ...renamed(index)],
    }));
    expect((await on(cluster, ADA, 'history')).stdout).toContain('as soon as it is down');
  });
});

describe('several files', () => {
  test('are applied as one, also from process substitution', async () => {
    const first = file('a.yaml', `${groupText('a', 1)}    after: [b]\n`);
    const script = `"$0" "$1" --socket "$2" apply --no-wait -f "$3" -f <(echo "$4")`;
    const argv = [process.execPath, HOLDFAST, cluster.config.socketOf(ADA), first];
    const { stdout } = await promisify(execFile)(
      'bash',
      ['-c', script, ...argv, groupText('b', 1)],
      { env: cluster.environment },
    );
    expect(stdout).toMatch(/^\+ group a\n.*\n\+ group b\n/);
  });

  test('change nothing if two of them define one group', async () => {
    const first = file('a.yaml', groupText('c', 1));
    const { status, stdout } = await apply(ADA, `\n${groupText('c', 2)}`, '-f', first);
    expect(status).toBe(EXIT.configuration);
    expect(stdout).toContain(`${first}:2:11: error DUPLICATE_NAME`);
    expect(stdout).toContain('in stdin, line 3');
    expect((await shown()).revisions).not.toHaveProperty('c');
  });

  test('prune nothing if a pipe has stayed empty', async () => {
    const { status, stdout } = await apply(ADA, '', '--prune', '-y');
    expect([status, stdout]).toEqual([EXIT.configuration, expect.stringContaining('is empty')]);
  });
});

describe('the API', () => {
  const document = JSON.parse(readFileSync('config/openapi.json', 'utf8'));
  const ajv = new Ajv2020({ strict: false, validateFormats: false }).addSchema(document, 'api');
  const schemaAt = (...path: readonly string[]) =>
    ajv.compile({ $ref: `api#/${path.map((key) => key.replaceAll('/', '~1')).join('/')}` });
  const JSON_SCHEMA = ['content', 'application/json', 'schema'];
  const isDescribed = (body: unknown) =>
    schemaAt('paths', '/v1/apply', 'post', 'requestBody', ...JSON_SCHEMA)(body);
  const application = (more: object) => ({
    groups: [
      { name: 'app', resources: [{ type: 'application', command: ['/bin/true'], ...more }] },
    ],
    dryRun: true,
  });

  test('takes what show returns, and the stored form, as OpenAPI describes them', async () => {
    const all = await shown();
    const edited = { groups: [{ ...(await shown(GROUP)).groups[0], priority: 9 }], dryRun: true };
    const preview = await post(ADA, '/v1/apply', edited);
    const { changes, revisions } = preview.json['data'] as ApplyAnswer;
    const stored = { groups: [changes[0]?.definitions?.after], revisions };
    for (const body of [all, application({ 'stop-timeout': '9s' }), stored]) {
      expect(isDescribed(body)).toBe(true);
      const reply = await post(ADA, '/v1/apply', body);
      expect(reply.status, reply.text).toBe(200);
      const answer = schemaAt('paths', '/v1/apply', 'post', 'responses', '200', ...JSON_SCHEMA);
      expect(answer(reply.json), JSON.stringify(answer.errors)).toBe(true);
    }
    expect((await shown(GROUP)).groups).toMatchObject([{ priority: 9 }]);
    expect((await post(ADA, '/v1/apply', all)).json).toMatchObject({
      status: 409,
      code: 'REVISION_MISMATCH',
      context: { detail: expect.stringContaining('priority: 7 → 9') },
    });
  });

  test.each([
    [application({ 'stop-timeot': '9s' }), 'body.groups.0.resources.0.stop-timeot'],
    [application({ type: 'aplication' }), 'body.groups.0.resources.0.type'],
    [{ groups: [{ name: 'app', revision: 3, resources: [] }] }, 'body.groups.0.revision'],
    [{ groups: [{ group: 'app', resources: [] }] }, 'body.groups.0'],
    [{ volumes: [{ name: 'shared' }] }, 'body.volumes.0.disk'],
  ])('refuses what OpenAPI refuses, and names the place: %j', async (body, at) => {
    expect(isDescribed(body)).toBe(false);
    const { json } = await post(ADA, '/v1/apply', body);
    expect(json).toHaveProperty('context.issues.0.at', at);
  });

  test('passes a value on as it was written, or refuses it', async () => {
    const withValue = (text: string) =>
      JSON.stringify({ ...application({ environment: { A: 0 } }), dryRun: false })
        .replace('"A":0', `"A":${text}`)
        .replace('"resources"', '"only":["node3"],"resources"');
    const long = await post(ADA, '/v1/apply', withValue('12345678901234567890'));
    expect(long.text).toContain('would be rounded to 12345678901234567000');
    expect((await post(ADA, '/v1/apply', withValue('1.10'))).status).toBe(200);
    expect((await shown('app')).groups).toHaveProperty('0.resources.0.environment', { A: '1.10' });
  });
});
