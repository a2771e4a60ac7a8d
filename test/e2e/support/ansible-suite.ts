/** The tests of the Ansible role against real daemons on loopback. Each test continues the one before it. */
import { spawn } from 'node:child_process';
import { appendFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { loadConfig } from '../../../src/config/load.ts';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import {
  MARK,
  marked,
  removeControlGroups,
  signalAll,
} from '../../../src/demo/cluster/processes.ts';
import { HOLDFAST } from '../../tools/demo/embedded-cluster.ts';
import { freeEndpoints } from '../../tools/demo/loopback.ts';
import { until } from '../../tools/until.ts';
import { AnsibleSite, type Played } from './ansible-site.ts';
import { LIMIT_MS } from './workspace.ts';

const TWO = ['node1', 'node2'];
const THREE = [...TWO, 'node3'];
/** A name that YAML 1.1 reads as an octal number. */
const CLUSTER = '0027';
const CHECK = ['--check', '--diff', '-vvv'];
const HOOK = 'secret-of-the-webhook';
const PASSWORD = 'secret-of-the-group';
const ARGUMENTS = ['/bin/true', '0027', 'no', '{{ left alone }}', '$HOME \\1 "ü😀" #', '[1]'];
const groupsFile = (seconds: number, mark: string) => `groups:
  - name: app
    resources:
      - type: application
        command: [/bin/sleep, "${seconds}"]
        environment: { KEY: ${PASSWORD}, ${MARK}: ${mark} }
`;

/** `program` is the path or the name of `ansible-playbook`. */
export function testTheRole(program: string): void {
  vi.setConfig({ testTimeout: LIMIT_MS * 6, hookTimeout: LIMIT_MS });
  const site = new AnsibleSite(program);
  let endpoints: readonly string[] = [];
  let nodes = TWO;
  /** Values in YAML, as an administrator types them. */
  let variables: Readonly<Record<string, string>> = {};

  const metricsOf = (node: string) => endpoints[4 + THREE.indexOf(node)] ?? '';
  const filesOf = () => nodes.map((node) => readFileSync(site.fileOf(node), 'utf8'));
  const pidsOf = (pattern: RegExp) =>
    marked(site.directory).flatMap(({ pid, argv }) => (pattern.test(argv.join(' ')) ? [pid] : []));
  const processes = () => pidsOf(/^\/bin\/sleep| run --config /);
  const application = () => pidsOf(/^\/bin\/sleep/);
  const wait = (what: string, holds: () => Promise<boolean> | boolean) =>
    until(async () => (await holds()) || undefined, { what, limitMs: PATIENCE_MS });

  function play(more: typeof variables, ...options: readonly string[]): Played {
    const lines = [
      'holdfast_witness: {hosts: {witness: }}',
      'holdfast:\n  vars:',
      ...Object.entries({ ...variables, ...more }).map(
        ([name, value]) => `    holdfast_${name}: ${value}`,
      ),
      '  hosts:',
      ...nodes.map(
        (node, index) =>
          `    ${node}: {holdfast_addresses: ["vpc=${endpoints[index]}"], own: "${metricsOf(node)}"}`,
      ),
    ];
    const played = site.play(lines.join('\n'), ...options);
    const commands = existsSync(site.path('commands')) ? site.read('commands') : '';
    const secret = site.read('witness/secret').trim();
    for (const hidden of [HOOK, btoa(secret), secret, PASSWORD, /\bhf\d+\.[\w-]{20}/])
      expect(played.output + commands).not.toMatch(hidden);
    return played;
  }

  function expectChanges({ status, output, changed }: Played, machines: readonly string[]): void {
    expect({ status, changed }, output).toEqual({ status: 0, changed: machines });
  }

  function expectFailure({ status, output }: Played, cause: string): void {
    expect(status, output).toBe(2);
    expect(output).toContain(cause);
  }

  /** Runs `act`, which must leave each file and each process as it is. */
  function withoutEffect(act: () => void): void {
    const before = [filesOf(), processes(), site.read('node1/etc/holdfast/groups.yaml')];
    act();
    expect([filesOf(), processes(), site.read('node1/etc/holdfast/groups.yaml')]).toEqual(before);
  }

  beforeAll(async () => {
    site.lay([...THREE, 'witness']);
    endpoints = freeEndpoints(8);
    const options = ['--listen', `${endpoints[3]}`, '--data-directory', site.path('witness')];
    const argv = [HOLDFAST, 'witness', ...options];
    spawn(process.execPath, argv, { env: site.environment, stdio: 'ignore' });
    await wait('the witness has a secret', () => existsSync(site.path('witness/secret')));
    writeFileSync(site.path('app.yaml'), groupsFile(3_600, site.directory));
    variables = {
      cluster: `"${CLUSTER}"`,
      detection: '1s',
      lease: '20s',
      witness: `${endpoints[3]}`,
      groups_file: 'app.yaml',
      notifications: `
      - webhook: http://${endpoints[7]}/${HOOK}
      - command: [${ARGUMENTS.map((argument) => `${argument.includes('{{') ? '!unsafe ' : ''}'${argument}'`)}]`,
    };
  });

  afterAll(async () => {
    site.remove();
    await removeControlGroups(CLUSTER);
  });

  test('the role refuses addresses that are missing, empty or no list', () => {
    const hosts = {
      node1: {},
      node2: { holdfast_addresses: [] },
      node3: { holdfast_addresses: `vpc=${endpoints[0]}` },
    };
    const played = site.play(
      JSON.stringify({ holdfast: { vars: { holdfast_cluster: 'shop' }, hosts } }),
    );
    expectFailure(played, 'holdfast_addresses (a list)');
    expect(played.output.match(/^node\d +: ok=0 .* failed=1 /gm)).toHaveLength(THREE.length);
    expect(played.output).not.toContain('WARNING');
  });

  test.each([
    { cluster: CLUSTER },
    { notifications: '[{command: [/bin/true, 0027]}]' },
    { notifications: '[{command: [/bin/true, no]}]' },
  ])('the role refuses %o, which Ansible has rewritten', (more) => {
    expectFailure(play(more), 'in quotes');
  });

  test('check mode reports the installation of fresh machines, and leaves them fresh', () => {
    const played = play({}, ...CHECK);
    expectChanges(played, TWO);
    for (const report of ['change the witness from none', 'set notifications', 'apply app.yaml'])
      expect(played.output).toContain(`Would ${report}`);
    for (const node of TWO) expect(readdirSync(site.path(node))).toEqual(['python']);
  });

  test('the role installs two servers with one NIC, a network witness and notifications', async () => {
    expectChanges(play({}, '--diff', '-vvv'), TWO);
    expect(await site.status('node2')).toMatchObject({
      witness: { votes: true, problem: null },
      groups: [{ group: 'app', phase: 'serving' }],
    });
    expect(application()).toHaveLength(1);
    for (const node of TWO)
      expect(await loadConfig(site.fileOf(node))).toMatchObject({
        clusterId: CLUSTER,
        notifications: [
          { target: { url: `http://${endpoints[7]}/${HOOK}` } },
          { target: { argv: ARGUMENTS } },
        ],
      });
  });

  test('a second run changes nothing, and check mode says so', () => {
    withoutEffect(() => {
      expectChanges(play({}), []);
      expectChanges(play({}, ...CHECK), []);
    });
  });

  test('check mode names each change of an installed cluster, and makes none', () => {
    writeFileSync(site.path('other.yaml'), groupsFile(3_601, site.directory));
    const more = { metrics: '"{{ own }}"', witness: '""', groups_file: 'other.yaml' };
    withoutEffect(() => {
      const played = play(more, ...CHECK);
      expectChanges(played, TWO);
      expect(played.output).toContain('Would set metrics in');
      expect(played.output).toMatch(/Would change the witness from \S+ to none/);
      expect(played.output).toContain('Would change group app, which interrupts it');
    });
  });

  test('a wrong setting replaces no file, and its cause shows no secret', () => {
    const notifications = `[{webhook: "chat.example.org/${HOOK}"}]`;
    withoutEffect(() => {
      expectFailure(play({ notifications }, '-vvv'), 'an http or https URL');
      expectFailure(play({ notifications }, ...CHECK), 'an http or https URL');
      expectFailure(play({ watchdog: `{device: ${site.path('missing')}}` }), 'is no device');
    });
  });

  test('a new setting replaces one that was written by hand, on one node after the other', async () => {
    const own = '# Kept.\nlog:\n  level: info # As is.\n';
    for (const node of TWO)
      appendFileSync(site.fileOf(node), `metrics:\n\n  ${endpoints[7]}\n${own}`);
    variables = { ...variables, metrics: '"{{ own }}"' };
    const before = application();
    writeFileSync(site.path('restarts'), '');
    expectChanges(play({}), TWO);
    expect(site.read('restarts')).toMatch(/^((node\d) ends\n\2 is back\n){2}$/);
    expect(application()).toEqual(before);
    for (const node of TWO) {
      expect(readFileSync(site.fileOf(node), 'utf8')).toContain(own);
      const { body } = await fetch(`http://${metricsOf(node)}/metrics`);
      expect(body && (await text(body))).toContain(`node="${node}"`);
    }
  });

  test('a node that does not start returns to its old file, and the next node is left alone', async () => {
    const before = filesOf();
    writeFileSync(site.path('restarts'), '');
    expectFailure(play({ watchdog: '{device: /dev/null}' }), 'runs with the old ones again');
    expect(site.read('restarts')).toMatch(/^(node\d) ends\n\1 is back\n$/);
    expect(filesOf()).toEqual(before);
    await wait('the application runs', () => application().length === 1);
  });

  test('the refusal of a stale revision does not show the password that differs', () => {
    const stale = groupsFile(1, site.directory)
      .replace(PASSWORD, 'an-older-one')
      .replace('    resources:', '    revision: 1-000000000000\n$&');
    writeFileSync(site.path('stale.yaml'), stale);
    for (const options of [CHECK, []])
      expectFailure(play({ groups_file: 'stale.yaml' }, ...options), 'has revision');
    // The node gets its copy of the right file back.
    expectChanges(play({}), ['node1']);
  });

  test('the next run makes the restart that an interrupted one has left undone', () => {
    writeFileSync(`${site.fileOf('node2')}.before-ansible`, filesOf()[1] ?? '');
    writeFileSync(site.path('restarts'), '');
    expectChanges(play({}), ['node2']);
    expect(site.read('restarts')).toBe('node2 ends\nnode2 is back\n');
  });

  test('no daemon restarts while the other voters have no majority', async () => {
    signalAll(pidsOf(/--data-directory=/), 'SIGKILL');
    await wait('the witness fails', async () => !!(await site.status('node1')).witness?.problem);
    withoutEffect(() =>
      expectFailure(play({ metrics: '""' }, '-e', 'holdfast_tries=1'), 'need a majority'),
    );
  });

  test('an inventory without the optional variables adds a node, and leaves their settings alone', async () => {
    const before = [filesOf(), application()];
    nodes = THREE;
    variables = { cluster: CLUSTER, groups_file: 'app.yaml' };
    expectChanges(play({}, ...CHECK), ['node3']);
    expectChanges(play({}, '-vvv'), ['node3']);
    expect([filesOf().slice(0, 2), application()]).toEqual(before);
    await wait('three nodes vote', async () => {
      const { members } = await site.status('node3');
      return members.filter(({ raft }) => raft === 'voter').length === THREE.length;
    });
  });

  test('an empty value removes its setting', async () => {
    expectChanges(play({ witness: '""', metrics: '""', notifications: '[]' }), TWO);
    expect((await site.status('node1')).witness).toBeUndefined();
    expect(filesOf().join()).not.toMatch(/^(metrics|notifications):/m);
  });
}
