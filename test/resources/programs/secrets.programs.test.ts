/**
 * Passwords of applications. They come from a file that only root can read. What is told of a failure never
 * repeats them, since the history, the logs and the notifications hold it.
 */
import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { askAgent } from '../../../src/fencing/power/fence-agent.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { readSecretFile } from '../../../src/linux/host/secret-file.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { variablesText } from '../../../src/resources/programs/container/variables.ts';
import { readEnvironmentFile } from '../../../src/resources/programs/environment-file.ts';
import { faultsOf } from '../../../src/resources/programs/ocf/meta-data.ts';
import { OcfProgram } from '../../../src/resources/programs/ocf/program.ts';
import { ask } from '../../../src/resources/programs/readiness.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { contextOf, resource } from '../support/definitions.ts';

const SECRET = 'hunter2';
const directory = suiteScratch('holdfast-secrets-');
const path = join(directory, 'secrets.env');
const agent = new ApplicationAgent({ clock, logDirectory: directory });
const context = contextOf();

const app = (parameters: Readonly<Record<string, Parameter>>) =>
  resource('application', { command: ['sleep', '600'], directory, ...parameters });
const withFile = app({ 'environment-file': path });
const holding = (text: string | Buffer, mode = 0o600): void => {
  writeFileSync(path, text);
  chmodSync(path, mode);
};

afterEach(async () => {
  await agent.kill(app({}), context);
});

describe('an environment file', () => {
  it('is read at each start, and comes before the definition', async () => {
    const definition = app({
      command: ['sh', '-c', 'echo "$COLOUR $PGPASSWORD $HOLDFAST_GROUP" >told; exec sleep 600'],
      environment: ['COLOUR=blue', 'PGPASSWORD=none'],
      'environment-file': path,
      readiness: ['command', 'test', '-s', 'told'],
    });
    for (const password of [SECRET, 'another']) {
      holding(`PGPASSWORD=${password}\nHOLDFAST_GROUP=mine\n`);
      rmSync(join(directory, 'told'), { force: true });
      expect(await agent.start(definition, context)).toMatchObject({ status: 0 });
      expect(readFileSync(join(directory, 'told'), 'utf8')).toBe(`blue ${password} db\n`);
      await agent.stop(definition, context);
    }
  });

  it('means what it means to systemd', async () => {
    const lines = ['# a comment', '  ; another', '', 'A=x=y #z  ', 'D=', 'E=a"b"'];
    const quoted = [`B='back\\slash "and" all' `, `C="it's"`];
    holding([...lines, ...quoted].join('\n'));
    expect(await readEnvironmentFile(withFile)).toEqual({
      A: 'x=y #z',
      B: 'back\\slash "and" all',
      C: "it's",
      D: '',
      E: 'a"b"',
    });
  });

  it.each([
    ['`export`', `export PASSWORD=${SECRET}`],
    ['a quote without end', `PASSWORD="${SECRET}`],
    ['a zero byte', `PASSWORD=${SECRET}\0`],
  ])('with %s is refused by its line, which is not repeated', async (_what, line) => {
    holding(`A=b\n${line}\n`);
    const outcome = await agent.preflight(withFile, context);
    expect(outcome.code).toBe('ENVIRONMENT_FILE_INVALID');
    expect(outcome.detail).toContain(`line 2 of ${path}`);
    expect(outcome.detail).not.toContain(SECRET);
  });

  it('in Latin-1 refuses a start, but stops no program that runs', async () => {
    holding('PASSWORD=good');
    expect(await agent.start(withFile, context)).toMatchObject({ status: 0 });
    holding(Buffer.from('PASSWORD=Paßwört', 'latin1'));
    const later = new ApplicationAgent({ clock, logDirectory: directory });
    const note = agent.note(withFile, context);
    expect(await later.adopt(withFile, context, note)).toMatchObject({ status: 0 });
    await later.stop(withFile, context);
    expect(await later.start(withFile, context)).toMatchObject({
      code: 'ENVIRONMENT_FILE_INVALID',
      detail: `line 1 of ${path} is not encoded in UTF-8`,
    });
    await expect(readSecretFile(path)).rejects.toMatchObject({ code: 'NOT_UTF8' });
  });

  it('with a line break in a value is refused for an engine that would cut the value', async () => {
    holding("KEY='one\ntwo'");
    const container = { image: 'shop', engine: 'containerd', 'environment-file': path } as const;
    await expect(variablesText(container)).rejects.toThrow(/KEY in .* has a line break/);
  });

  it('that others can read, or that is not there, makes a node ineligible and keeps it from starting', async () => {
    holding(`PASSWORD=${SECRET}`, 0o640);
    expect(await agent.preflight(withFile, context)).toMatchObject({ code: 'SECRET_FILE_EXPOSED' });
    expect(await agent.start(withFile, context)).toMatchObject({ code: 'SECRET_FILE_EXPOSED' });
    rmSync(path);
    expect(await agent.preflight(withFile, context)).toMatchObject({
      code: 'SECRET_FILE_UNREADABLE',
    });
    holding(`PASSWORD=${SECRET}`);
    expect(await agent.preflight(withFile, context)).toMatchObject({ status: 0 });
  });
});

describe('what is told of a failure repeats no value:', () => {
  const late = { startTimeoutMs: 500, monitorTimeoutMs: 200 };
  it.each([
    ['a program that is not there', { command: ['/no/such/program', `--password=${SECRET}`] }],
    ['a variable without a name', { environment: [SECRET] }],
    ['a probe that hangs', { readiness: ['command', 'sh', '-c', 'sleep 60', SECRET] }],
    ['a URL that nobody answers', { readiness: ['http', `http://127.0.0.1:1/?token=${SECRET}`] }],
    ['a URL with a password', { readiness: ['http', `http://ada:${SECRET}@127.0.0.1:1/`] }],
  ])('%s', async (_what, parameters) => {
    const outcome = await agent.start({ ...app(parameters), ...late }, context);
    expect(outcome.status).not.toBe(0);
    expect(outcome.detail).not.toBe('');
    expect(outcome.detail).not.toContain(SECRET);
  });

  it('a probe that is not there', async () => {
    const definition = app({ monitor: ['command', '/no/such/program', SECRET] });
    await agent.start(definition, context);
    const { detail } = await agent.monitor(definition, context);
    expect(detail).toContain('/no/such/program');
    expect(detail).not.toContain(SECRET);
  });

  const prints = (text: string) => ['sh', '-c', `echo "${text}" >&2; exit 1`];
  it.each([
    ['a program that prints its file', { command: prints('no: $FILED') }, 'no: (hidden)'],
    ['a program that prints its definition', { command: prints('no: $DEFINED') }, 'no: (hidden)'],
    [
      'a line that is cut within a value',
      { command: prints(`$LONG ${'.'.repeat(280)}`) },
      '(hidden) .',
    ],
    [
      'but a path stays',
      { command: prints('$DATA of $HOLDFAST_RESOURCE') },
      '/srv/db/data of application',
    ],
  ])('%s', async (_what, parameters, expected) => {
    holding(`FILED=${SECRET}\nLONG=${SECRET.repeat(20)}\nDATA=/srv/db/data\n`);
    const given = { 'environment-file': path, environment: [`DEFINED=${SECRET}!`] };
    const definition = app({ ...given, readiness: ['command', 'false'], ...parameters });
    // In this epoch, an earlier test has killed the resource, and a start after a crash is not quoted.
    const { detail } = await agent.start(definition, contextOf({ epoch: 8 }));
    expect(detail).toContain(expected);
    expect(detail).not.toContain(SECRET);
  });

  it('a probe that prints', async () => {
    const bound = { timeoutMs: 20_000, signal: context.signal, environment: { FILED: SECRET } };
    const { words } = await ask(['command', ...prints('no: $FILED')], bound);
    expect(words).toBe('no: (hidden)');
  });

  it('an OCF agent or a fence agent that prints a parameter', async () => {
    const program = join(directory, 'talks');
    writeFileSync(program, '#!/bin/sh\necho "no: $OCF_RESKEY_password$(grep password)" >&2\n', {
      mode: 0o755,
    });
    const [parameters, timeoutMs] = [{ password: SECRET }, 20_000];
    const call = { instance: 'r', node: 'n', parameters, timeoutMs, intervalMs: 0, checkLevel: 0 };
    const ocf = new OcfProgram('talks', { root: directory, agentsDirectory: directory });
    expect(await ocf.call({ ...call, action: 'monitor' }, context.signal)).toMatchObject({
      stderr: 'no: (hidden)\n',
    });
    const device = { program, options: parameters, timeoutMs };
    expect(await askAgent(device, 'off', context.signal)).toMatchObject({
      message: 'no: password=(hidden)',
    });
  });

  it('a parameter of an OCF agent that is of another type', () => {
    const pin = { name: 'pin', required: true, type: 'integer' };
    const faults = faultsOf({ name: 'lock', parameters: [pin], actions: [] }, { pin: SECRET });
    expect(faults).toEqual(['pin of lock is not of type integer']);
  });
});
