/** Agents of the OCF standard: what they are told, what their answers mean, what is refused beforehand. */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { undo } from '../../../src/linux/undo.ts';
import type { OcfStatus } from '../../../src/resources/agent.ts';
import { instanceOf, OcfAgent } from '../../../src/resources/programs/ocf/agent.ts';
import { faultsOf, parseMetaData } from '../../../src/resources/programs/ocf/meta-data.ts';
import { OcfProgram } from '../../../src/resources/programs/ocf/program.ts';
import { outcomeOfStatus } from '../../../src/resources/programs/ocf/status.ts';
import { isAlive, isFrozen } from '../../linux/support/alive.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { RESOURCE_AGENT_CONTRACT, reset } from '../../tools/contract/resource-agent.ts';
import { OCF_AGENTS } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { MemoryDataRecords } from '../support/memory-data-records.ts';
import { processLab } from '../support/process-lab.ts';

const calm = new AbortController().signal;
const HEARTBEAT = '/usr/lib/ocf/resource.d/heartbeat';

provide(OCF_AGENTS);
await requireKernel('control groups v2');

const root = suiteScratch('holdfast-ocf-');

/** An agent as the standard wants it: it runs a daemon, and remembers each call with its environment. */
const DAEMON = `#!/bin/sh
state="$OCF_RESKEY_state"
case "$1" in meta-data) ;; *) [ -z "$state" ] || env | sort > "$state.env.$1" ;; esac
alive() { [ -f "$state.pid" ] && kill -0 "$(cat "$state.pid")" 2>/dev/null &&
  ! grep -q '^State:.Z' /proc/$(cat "$state.pid")/status; }
case "$1" in
  meta-data) cat <<END
<?xml version="1.0"?>
<resource-agent name="daemon" version="1.1">
  <version>1.1</version>
  <parameters>
    <parameter name="state" required="1"><content type="string"/></parameter>
    <parameter name="port"><content type="integer" default="80"/></parameter>
  </parameters>
  <actions>
    <action name="start" timeout="20s"/><action name="stop" timeout="20"/>
    <action name="monitor" timeout="10s" interval="10s" depth="0"/>
    <action name="meta-data" timeout="5s"/><action name="validate-all" timeout="5s"/>
  </actions>
</resource-agent>
END
  ;;
  start)
    [ -f "$state.refuse" ] && { echo "ocf-exit-reason:the moon is full" >&2; exit "$(cat "$state.refuse")"; }
    [ -f "$state.hang" ] && sleep 600
    alive || { setsid sleep 600 > /dev/null 2>&1 < /dev/null & echo $! > "$state.pid"; } ;;
  stop) [ -f "$state.stray" ] && { setsid sleep 600 > /dev/null 2>&1 < /dev/null & echo $! > "$state.stray"; }
    [ -f "$state.refuse" ] && exit 5; alive && kill "$(cat "$state.pid")"; rm -f "$state.pid" ;;
  monitor)
    [ -f "$state.monitor" ] && { echo "one of two legs" >&2; exit "$(cat "$state.monitor")"; }
    alive || exit 7 ;;
  validate-all) ;;
  *) exit 3 ;;
esac
exit 0
`;

function install(directory: string, name: string, text: string, mode = 0o755): string {
  mkdirSync(directory, { recursive: true });
  const path = join(directory, name);
  writeFileSync(path, text);
  chmodSync(path, mode);
  return path;
}

let agent: OcfAgent;
let state = '';
let rounds = 0;
const agentsDirectory = join(root, 'agents');
const definitions: ReturnType<typeof resource>[] = [];
const context = contextOf({ clean: false });
const define = (parameters: Readonly<Record<string, Parameter>> = {}) => {
  const given = { agent: 'test:daemon', parameters: [`state=${state}`], ...parameters };
  const definition = resource('ocf', given, { name: `ocf-${process.pid}-${rounds}` });
  definitions.push(definition);
  return definition;
};
const environmentOf = (action: string) =>
  Object.fromEntries(
    readFileSync(`${state}.env.${action}`, 'utf8')
      .split('\n')
      .map((line): [string, string] => {
        const at = line.indexOf('=');
        return [line.slice(0, at), line.slice(at + 1)];
      }),
  );

beforeEach(() => {
  rounds += 1;
  state = join(root, `state-${rounds}`);
  install(join(root, 'resource.d', 'test'), 'daemon', DAEMON);
  agent = new OcfAgent({ clock, logDirectory: root, places: { root, agentsDirectory } });
});
afterEach(async () => {
  for (const definition of definitions.splice(0)) await agent.kill(definition, context);
});

describe('an OCF agent', () => {
  it.each(RESOURCE_AGENT_CONTRACT)('$name', async (clause) => {
    const filter = new PacketFilter({ clusterId: 'none', clock });
    const lab = {
      agent,
      definition: define(),
      context,
      lease: async () => {},
      undo: (item: Parameters<typeof undo>[0]) =>
        undo(item, { filter, clock, timeoutMs: 20_000, signal: calm }),
      newAgent: () =>
        new OcfAgent({ clock, logDirectory: root, places: { root, agentsDirectory } }),
      holds: true,
    };
    await reset(lab);
    await clause.run(lab);
  });

  it.each([
    ['has never started counts as stopped', false, 0],
    ['has started may still run', true, 5],
  ])('whose stop fails, and that %s', async (_, hasStarted, status) => {
    const definition = define();
    await agent.prepare(definition, context);
    if (!hasStarted) writeFileSync(`${state}.refuse`, '5');
    await agent.start(definition, context);
    writeFileSync(`${state}.refuse`, '5');
    expect(await agent.kill(definition, context)).toMatchObject({ status });
    rmSync(`${state}.refuse`);
  });

  it.each([
    ['fails every verb for its parameters is not started, and has nothing to kill', false, 0],
    ['has understood its parameters, and then fails every verb, may still run', true, 5],
  ])('that %s', async (_, hasUnderstood, status) => {
    const definition = define();
    if (hasUnderstood) await agent.preflight(definition, context);
    await agent.prepare(definition, context);
    const files = [`${state}.refuse`, `${state}.monitor`];
    for (const file of files) writeFileSync(file, '1');
    expect(await agent.start(definition, context)).toMatchObject({ status: 1 });
    expect(existsSync(`${state}.env.start`)).toBe(hasUnderstood);
    expect(await agent.kill(definition, context)).toMatchObject({ status });
    for (const file of files) rmSync(file);
  });

  it('leaves no child of its stop behind when the guardian runs it', async () => {
    const definition = define();
    await agent.start(definition, context);
    writeFileSync(`${state}.stray`, '');
    const guardian = processLab(agent, () => agent, definition);
    for (const step of agent.teardown(definition, context)) await guardian.undo(step);
    const pid = Number(readFileSync(`${state}.stray`, 'utf8'));
    expect([pid > 1, isAlive(pid)]).toEqual([true, false]);
  });

  it('that does not exist has nothing to kill', async () => {
    const definition = define({ agent: 'test:typo' });
    expect(await agent.prepare(definition, context)).toMatchObject({ code: 'OCF_AGENT_MISSING' });
    expect(await agent.kill(definition, context)).toMatchObject({ status: 0 });
  });

  it('can be frozen by the guardian only while it runs a process', async () => {
    const definition = define();
    await agent.start(definition, context);
    const [step = expect.fail('no step')] = agent.freezeSteps(definition, context) ?? [];
    process.kill(Number(readFileSync(`${state}.pid`, 'utf8')), 'SIGKILL');
    await until(() => agent.freezeSteps(definition, context) === null);
    const guardian = processLab(agent, () => agent, definition);
    await expect(guardian.undo(step)).rejects.toMatchObject({ code: 'CGROUP_FAILED' });
  });

  it('is adopted without its monitor while the guardian has frozen it', async () => {
    const definition = define();
    await agent.start(definition, context);
    const guardian = processLab(agent, () => agent, definition);
    for (const step of agent.freezeSteps(definition, context) ?? []) await guardian.undo(step);
    writeFileSync(`${state}.monitor`, '1');
    const later = new OcfAgent({ clock, logDirectory: root, places: { root, agentsDirectory } });
    const adopt = () => later.adopt(definition, context, agent.note(definition, context));
    expect(await adopt()).toMatchObject({ status: 0 });
    await later.resume(definition, context);
    expect(await adopt()).toMatchObject({ status: 1 });
  });

  it('fails its stop, and the kill after it, while its monitor finds it running', async () => {
    writeFileSync(`${state}.monitor`, '0');
    expect(await agent.stop(define(), context)).toMatchObject({ code: 'STOP_FAILED' });
    expect(await agent.kill(define(), context)).toMatchObject({ code: 'STOP_FAILED' });
    // An error of the monitor does not take that back.
    writeFileSync(`${state}.monitor`, '1');
    expect(await agent.kill(define(), context)).toMatchObject({ code: 'STOP_FAILED' });
    writeFileSync(`${state}.monitor`, '7');
    expect(await agent.kill(define(), context)).toMatchObject({ status: 0 });
  });

  it.each([
    [5, 0],
    [1, 5],
  ])(
    'that is "not installed" after a start with status %i ends its kill with %i',
    async (start, kill) => {
      await agent.prepare(define(), context);
      writeFileSync(`${state}.refuse`, String(start));
      await agent.start(define(), context);
      writeFileSync(`${state}.monitor`, '5');
      expect(await agent.kill(define(), context)).toMatchObject({ status: kill });
    },
  );

  it('gets the whole environment of the standard, and what an application is told', async () => {
    const definition = define({ parameters: [`state=${state}`, 'port=8080'], 'check-level': 10 });
    expect(await agent.start(definition, context)).toMatchObject({ status: 0 });
    expect(environmentOf('start')).toMatchObject({
      OCF_ROOT: root,
      OCF_RA_VERSION_MAJOR: '1',
      OCF_RA_VERSION_MINOR: '1',
      OCF_RESOURCE_INSTANCE: instanceOf(definition.name, context.group),
      OCF_RESOURCE_PROVIDER: 'test',
      OCF_RESOURCE_TYPE: 'daemon',
      OCF_CHECK_LEVEL: '0',
      OCF_RESKEY_port: '8080',
      OCF_RESKEY_CRM_meta_name: 'start',
      OCF_RESKEY_CRM_meta_timeout: '18000',
      OCF_RESKEY_CRM_meta_interval: '0',
      OCF_RESKEY_CRM_meta_on_node: 'node1',
      OCF_EXIT_REASON_PREFIX: 'ocf-exit-reason:',
      HOLDFAST_REASON: 'failover',
      HOLDFAST_CLEAN: 'no',
    });
    await agent.monitor(definition, context);
    expect(environmentOf('monitor')).toMatchObject({
      OCF_CHECK_LEVEL: '10',
      OCF_RESKEY_CRM_meta_interval: '1000',
    });
    await agent.stop(definition, context);
    await agent.preflight(definition, context);
    expect(environmentOf('monitor'), 'a probe').toMatchObject({
      OCF_CHECK_LEVEL: '0',
      OCF_RESKEY_CRM_meta_interval: '0',
    });
  });

  it('that fails says why, in its own words, with the class of its status', async () => {
    const definition = define();
    const cases: readonly (readonly [OcfStatus, string])[] = [
      [1, 'OCF_FAILED'],
      [2, 'OCF_ARGUMENTS'],
      [4, 'OCF_PERMISSION'],
      [5, 'OCF_NOT_INSTALLED'],
      [6, 'OCF_NOT_CONFIGURED'],
    ];
    for (const [status, code] of cases) {
      writeFileSync(`${state}.refuse`, String(status));
      const outcome = await agent.start(definition, { ...context, clean: true });
      expect(outcome).toMatchObject({ status, code });
      expect(outcome.detail).toContain('the moon is full');
    }
    rmSync(`${state}.refuse`);
  });

  it('that does not return is killed within its timeout', async () => {
    writeFileSync(`${state}.hang`, '');
    const definition = { ...define(), startTimeoutMs: 500 };
    expect(await agent.start(definition, context)).toMatchObject({ code: 'START_TIMED_OUT' });
    rmSync(`${state}.hang`);
  });

  it('whose monitor is degraded runs on; one outside the standard is a failure', async () => {
    const definition = define();
    await agent.start(definition, context);
    const says = async (status: number) => {
      writeFileSync(`${state}.monitor`, String(status));
      const outcome = await agent.monitor(definition, context);
      rmSync(`${state}.monitor`);
      return outcome;
    };
    expect(await says(190)).toMatchObject({ status: 190, code: 'OCF_DEGRADED' });
    expect((await says(190)).detail).toContain('holdfast logs');
    expect(await says(8)).toMatchObject({ status: 0 });
    expect(await says(77)).toMatchObject({ status: 1, code: 'OCF_FAILED' });
  });

  it('that runs where nobody owns it makes the node ineligible', async () => {
    const definition = define();
    writeFileSync(`${state}.monitor`, '0');
    const outcome = await agent.preflight(definition, context);
    rmSync(`${state}.monitor`);
    expect(outcome).toMatchObject({ code: 'RESOURCE_HELD' });
  });

  it('is frozen with what it started, and killed with it', async () => {
    const definition = define();
    await agent.start(definition, context);
    const pid = Number(readFileSync(`${state}.pid`, 'utf8'));
    await agent.suspend(definition, context);
    await until(() => isFrozen(pid), { what: 'its process is frozen' });
    expect(await agent.monitor(definition, context)).toMatchObject({ status: 0 });
    await agent.kill(definition, context);
    await until(() => !isAlive(pid), { what: 'it is gone' });
  });
});

describe('a probe on a standby', () => {
  const resources = [
    resource('disk', { identity: 'naa.1' }, { name: 'disk' }),
    resource('filesystem', { directory: '/srv/shop' }, { name: 'files', needs: ['disk'] }),
    resource('floating-ip', { address: '192.0.2.1/24' }, { name: 'address', needs: ['files'] }),
    resource('volume', { volume: 'everywhere' }, { name: 'volume' }),
  ];
  const probe = async (
    status: number,
    needs: readonly string[],
    beside: readonly string[] = [],
  ) => {
    const dataRecords = Object.assign(new MemoryDataRecords(), { mountsBeside: () => beside });
    writeFileSync(`${state}.monitor`, String(status));
    const standby = { ...context, resources, dataRecords };
    const { code } = await agent.preflight({ ...define(), needs }, standby);
    rmSync(`${state}.monitor`);
    return code;
  };

  it.each([
    [5, ['files'], null],
    [2, ['files'], null],
    [5, ['address'], null],
    [5, ['disk'], null],
    [5, [], 'OCF_NOT_INSTALLED'],
    [2, [], 'OCF_ARGUMENTS'],
    [5, ['volume'], 'OCF_NOT_INSTALLED'],
    [1, ['files'], 'OCF_FAILED'],
    [6, ['files'], 'OCF_NOT_CONFIGURED'],
    [0, ['files'], 'RESOURCE_HELD'],
  ])('that exits with %d for a resource that needs %j gives %s', async (status, needs, code) => {
    expect(await probe(status, needs)).toBe(code);
  });

  it.each([
    ['/srv/not-mounted', null],
    ['/proc', 'OCF_NOT_INSTALLED'],
  ])('that exits with 5 beside a group with the mount point %s gives %s', async (path, code) => {
    expect(await probe(5, [], [path])).toBe(code);
  });

  it('is not made without the agent, so the node is ineligible', async () => {
    const definition = { ...define({ agent: 'test:typo' }), needs: ['files'] };
    const outcome = await agent.preflight(definition, { ...context, resources });
    expect(outcome).toMatchObject({ status: 5, code: 'OCF_AGENT_MISSING' });
  });

  it.each([
    ['its files are there', false, 0],
    ['its files are still missing', true, 5],
  ])('that has exited with 5 is repeated by the start: %s', async (_, isMissing, status) => {
    expect(await probe(5, ['files'])).toBeNull();
    const definition = { ...define(), needs: ['files'] };
    await agent.prepare(definition, context);
    if (isMissing) writeFileSync(`${state}.monitor`, '5');
    expect(await agent.start(definition, context)).toMatchObject({ status });
    expect(existsSync(`${state}.env.start`)).toBe(!isMissing);
    rmSync(`${state}.monitor`, { force: true });
  });
});

describe('parameters are held against what the agent says of itself', () => {
  const refused = async (parameters: readonly string[]) =>
    await agent.preflight(define({ parameters }), context);

  it('an unknown one, a missing one and one of a wrong kind are refused by name', async () => {
    const wrong = await refused([`state=${state}`, 'prot=80']);
    expect(wrong).toMatchObject({ status: 6, code: 'RESOURCE_MISCONFIGURED' });
    expect(wrong.detail).toContain('daemon has no parameter prot');
    expect((await refused([])).detail).toContain('needs the parameter state');
    expect((await refused([`state=${state}`, 'port=http'])).detail).toContain('of type integer');
    expect(await refused([`state=${state}`, 'port=80'])).toMatchObject({ status: 0 });
  });

  it('they are refused before anything starts', async () => {
    const definition = define({ parameters: [`state=${state}`, 'prot=80'] });
    expect(await agent.start(definition, context)).toMatchObject({ status: 6 });
    expect(existsSync(`${state}.env.start`)).toBe(false);
  });

  it('what is no meta-data is an answer too', () => {
    for (const xml of ['', 'usage: daemon start|stop', '<resource-agent/>', '<a><b></a>']) {
      expect(() => parseMetaData(xml)).toThrow(
        expect.objectContaining({ code: 'OCF_META_DATA_GARBLED' }),
      );
    }
    expect(
      parseMetaData('<resource-agent name="x"><parameters/><actions/></resource-agent>'),
    ).toEqual({
      name: 'x',
      parameters: [],
      actions: [],
    });
  });

  it('no entity of a foreign file is followed', () => {
    const xml = `<!DOCTYPE x [<!ENTITY e SYSTEM "file:///etc/hostname">]>
      <resource-agent name="&e;"><parameters/><actions/></resource-agent>`;
    expect(() => parseMetaData(xml)).toThrow(/OCF_META_DATA_GARBLED/);
  });

  it('durations are read as the standard and Pacemaker write them', () => {
    const parameters = [{ name: 'wait', required: false, type: 'second' }];
    const fits = (wait: string) =>
      faultsOf({ name: 'x', parameters, actions: [] }, { wait }).length === 0;
    const durations = ['20', '20s', '500ms', '2min', '1h'];
    expect([...durations, '1x', ''].filter(fits)).toEqual(durations);
  });
});

describe('an agent of one’s own', () => {
  it('is a program in the agents directory', async () => {
    install(agentsDirectory, 'mine', DAEMON);
    const definition = define({ agent: 'mine' });
    expect(await agent.start(definition, context)).toMatchObject({ status: 0 });
    expect(environmentOf('start')).toMatchObject({ OCF_RESOURCE_PROVIDER: 'holdfast' });
    expect(await agent.monitor(definition, context)).toMatchObject({ status: 0 });
  });

  it('that runs is adopted, even if its next start would be refused', async () => {
    install(agentsDirectory, 'running', DAEMON);
    const definition = define({ agent: 'running' });
    await agent.start(definition, context);
    chmodSync(join(agentsDirectory, 'running'), 0o777);
    const later = new OcfAgent({ clock, logDirectory: root, places: { root, agentsDirectory } });
    const note = agent.note(definition, context);
    expect(await later.adopt(definition, context, note)).toMatchObject({ status: 0 });
  });

  it('is refused behind a link into a directory that others may write', async () => {
    const open = join(agentsDirectory, 'vendor');
    install(join(open, 'bin'), 'linked', DAEMON);
    chmodSync(open, 0o777);
    symlinkSync(join(open, 'bin/linked'), join(agentsDirectory, 'linked'));
    const outcome = await agent.prepare(define({ agent: 'linked' }), context);
    expect(outcome).toMatchObject({ code: 'AGENT_NOT_TRUSTED' });
  });

  it('that others may write is refused, and one that is not there is named', async () => {
    install(agentsDirectory, 'open', DAEMON, 0o777);
    expect(await agent.prepare(define({ agent: 'open' }), context)).toMatchObject({
      status: 4,
      code: 'AGENT_NOT_TRUSTED',
    });
    expect(await agent.prepare(define({ agent: 'absent' }), context)).toMatchObject({
      status: 5,
      code: 'OCF_AGENT_MISSING',
    });
    expect(await agent.prepare(define({ agent: '../../bin/sh' }), context)).toMatchObject({
      status: 6,
    });
    rmSync(join(agentsDirectory, 'open'));
    definitions.length = 0;
  });
});

describe('exit statuses', () => {
  it('have a code unless all is well or nothing runs', () => {
    expect(outcomeOfStatus(0, 'a', '')).toEqual({ status: 0, code: null, detail: '' });
    expect(outcomeOfStatus(7, 'a', '').code).toBeNull();
    for (const status of [1, 2, 3, 4, 5, 6, 9, 190, 191, 42, -1]) {
      expect(outcomeOfStatus(status, 'a', '').code).toMatch(/^OCF_/);
    }
  });
});

describe('the package resource-agents', () => {
  it('says of all its agents what can be read here', async () => {
    const names = readdirSync(HEARTBEAT).filter((name) => !name.startsWith('.'));
    const unread: string[] = [];
    for (const name of names) {
      const program = new OcfProgram(`heartbeat:${name}`, {
        root: '/usr/lib/ocf',
        agentsDirectory,
      });
      const metaData = await program.metaData(calm).catch((error: unknown) => String(error));
      if (typeof metaData === 'string') unread.push(`${name}: ${metaData}`);
      else if (!metaData.actions.includes('start')) unread.push(name);
    }
    process.stderr.write(
      `meta-data of ${names.length - unread.length} of ${names.length} agents\n`,
    );
    // Those need programs that are not installed even to speak of themselves.
    expect(unread.filter((line) => !/COMMAND_NOT_FOUND|begins":""/.test(line))).toEqual([]);
    expect(names.length).toBeGreaterThan(100);
  }, 120_000);

  it('has agents whose faults are found before they start', async () => {
    const program = new OcfProgram('heartbeat:IPaddr2', { root: '/usr/lib/ocf', agentsDirectory });
    const metaData = await program.metaData(calm);
    expect(faultsOf(metaData, { ip: '192.0.2.9' })).toEqual([]);
    expect(faultsOf(metaData, { ipaddress: '192.0.2.9' })).toHaveLength(2);
  });
});
