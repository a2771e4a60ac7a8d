/** A duration needs a unit. What an older release has accepted without one keeps its meaning. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { z } from 'zod';
import { nodeFile } from '../../src/cli/doctor/doctor.ts';
import { duration } from '../../src/cli/option-values.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { checkConfig, loadConfig } from '../../src/config/load.ts';
import { checkedConfig, joinedFileText, restoredFileText } from '../../src/config/new-file.ts';
import { refusalOf } from '../../src/config/refusal.ts';
import { writtenGroup } from '../../src/config/written.ts';
import { DURATION_PATTERN } from '../../src/lib/duration.ts';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import { asWritten } from '../../src/resources/programs/values.ts';
import { scratch } from '../tools/scratch.ts';
import { edited, VALID } from './fixture.ts';

const OF_THE_NODE = 'timeouts: { detection: <200>, lease: <7000> }\nwatchdog: { timeout: <9000> }';
/** Each kind of place. The group has a service, which the reader completes only if it has found no fault. */
const TEMPLATE = `${edited('timeouts: {}', OF_THE_NODE)}
  - name: shop
    restarts: { count: 1, within: <600> }
    failovers: { within: <601> }
    disk-timeout: <60>
    budgets: { total: <90> }
    resources:
      - { type: disk, identity: naa.2, start-timeout: <30>, monitor-interval: <10> }
      - type: power-fence
        devices: [{ node: node1, program: fence_x, delay: <5>, retry-delay: <6>, timeout: <7> }]
      - { type: filesystem, directory: /srv/shop, stop-timeout: <120>, monitor-timeout: <1.5> }
      - { type: virtual-mac, parent: { per-node: { node1: a, node2: b, node3: c } }, link-grace: <8> }
      - { type: floating-ip, address: 192.0.2.11/24, link-grace: <9>, hold-clients: <11> }
      - { type: postgresql, directory: /srv/shop/data, recovery-time: <20> }
`;
const PLACES = [...TEMPLATE.matchAll(/<(.*?)>/g)];
const filled = (form: string, text = TEMPLATE) => text.replace(/<(.*?)>/g, form);
const [OLD, NEW] = [filled('$1'), filled('$1ms')];

it.each(PLACES.flatMap(([, amount]) => [`${amount}`, `"${amount}"`]))(
  '%s is refused at its place, with a suggestion',
  (written) => {
    const amount = written.replaceAll('"', '');
    const text = filled('$1ms', edited(`<${amount}>`, written, TEMPLATE));
    const { faults } = checkConfig('f', text);
    const remedy = expect.stringContaining(`write ${amount}s`);
    expect(faults).toMatchObject([{ code: 'DURATION_WITHOUT_UNIT', severity: 'error', remedy }]);
    const { line = 0, column = 0 } = faults[0] ?? {};
    expect(text.split('\n')[line - 1]?.slice(column - 1, column - 1 + written.length)).toBe(
      written,
    );
  },
);

it('the file of `apply` and an option need the unit too', () => {
  const { faults } = checkGroupsFile('f', 'timeouts: { lease: 6000 }', null);
  expect(faults).toMatchObject([{ code: 'DURATION_WITHOUT_UNIT', path: 'timeouts.lease' }]);
  expect(() => duration('120')).toThrow('write 120s');
});

describe('a file of an older release', () => {
  it('stops a new node. A node that has run gets the same values, and `doctor` warns', async () => {
    const directory = scratch('holdfast-units-');
    const config = join(directory, 'holdfast.yaml');
    const here = (text: string) => edited('/var/lib/holdfast', directory, text);
    writeFileSync(config, here(OLD));
    await expect(loadConfig(config)).rejects.toMatchObject({ code: 'DURATION_WITHOUT_UNIT' });

    mkdirSync(join(directory, 'log'));
    expect(await loadConfig(config)).toEqual(checkConfig(config, here(NEW)).config);
    const { found } = await nodeFile({ config });
    expect(found.map(({ level }) => level)).toEqual(PLACES.map(() => 'warning'));
  });

  it('gets no allowance for a number in quotes, which no release has accepted', () => {
    expect(() => checkedConfig('f', filled('"$1"'))).toThrow('has no unit');
  });

  it.each([
    ['restore', (node: Parameters<typeof joinedFileText>[0]) => restoredFileText(OLD, node)],
    ['join', (node: Parameters<typeof joinedFileText>[0]) => joinedFileText(node, OLD)],
  ])('gets units from `%s`', (_, write) => {
    const before = checkedConfig('backup', OLD);
    const { timeouts, watchdog } = before;
    expect(checkConfig('f', write(before)).config).toMatchObject({ timeouts, watchdog });
  });

  it('has groups that their agents accept, and that `show` prints with units', () => {
    const { groups, members } = checkedConfig('f', OLD);
    expect(groups.map(refusalOf)).toEqual([null, null]);
    const shown = stringify({ groups: groups.map((group) => writtenGroup(group)) });
    const nodes = members.map(({ node }) => node);
    expect(checkGroupsFile('f', shown, nodes).wanted?.groups).toEqual(groups);
  });
});

it('each parameter that is a duration gets its unit back', () => {
  const keys = [...MANIFESTS.values()].flatMap(({ schema }) => {
    const { properties = {} } = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
    return Object.entries(properties).flatMap(([key, json]) =>
      typeof json === 'object' && json.pattern === DURATION_PATTERN.source ? key : [],
    );
  });
  expect(keys).toContain('link-grace');
  for (const key of keys) expect([key, asWritten(key, 120)]).toEqual([key, '120ms']);
});

it('the sample of this file is valid with units', () => {
  expect([VALID, NEW].map((text) => checkConfig('f', text).config?.groups.length)).toEqual([1, 2]);
});
