/** The schema for editors against the files that the parser takes, and against those that it refuses. */
import { readdirSync, readFileSync } from 'node:fs';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { DESCRIPTIONS } from '../../src/config/descriptions.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { configJsonSchema } from '../../src/config/json-schema.ts';
import { checkConfig } from '../../src/config/load.ts';
import { joinedFileText } from '../../src/config/new-file.ts';
import { fileSchema } from '../../src/config/schema.ts';
import { COMMON_DESCRIPTIONS } from '../../src/resources/manifest.ts';
import { MANIFESTS } from '../../src/resources/manifests.ts';
import { manualPages } from '../tools/manual-pages.ts';
import { DEMO_TYPES } from '../tools/parameter-tables.ts';
import { edited, VALID } from './fixture.ts';

const file = (name: string): string =>
  readFileSync(new URL(`../../config/${name}`, import.meta.url), 'utf8');
const schema = configJsonSchema();
const validate = new Ajv2020({ strict: false, allErrors: true, validateFormats: false }).compile(
  schema,
);
const complaints = (text: string): readonly string[] => {
  validate(parse(text));
  return (validate.errors ?? []).map(({ instancePath, message }) => `${instancePath} ${message}`);
};

describe('the schema for editors', () => {
  it('is current (else: npm run generate)', () => {
    expect(JSON.parse(file('holdfast.schema.json'))).toEqual(schema);
  });

  it('takes what the parser takes', () => {
    const { config } = checkConfig('f.yaml', VALID);
    if (config === null) throw new Error('the fixture is valid');
    const joined = joinedFileText({
      ...config,
      timeouts: { detectionMs: 100, leaseMs: 6_000 },
      socketPath: null,
    });
    for (const text of [VALID, file('three-nodes.yaml'), joined]) {
      expect(complaints(text)).toEqual([]);
    }
  });

  it.each([
    ['a key that is misspelt', edited('timeouts: {}', 'timeout: {}')],
    ['a timeout that does not exist', edited('timeouts: {}', 'timeouts: { heartbeat: 1s }')],
    ['a number that is a word', edited('number: 1', 'number: one')],
    ['a member without a name', edited('  - name: node1\n    number', '  - number')],
    ['a resource type that is none', edited('type: disk', 'type: tape')],
    ['a parameter that is none', edited('identity: naa', 'identitty: naa')],
    ['a cluster without a name', edited('cluster: lab\n', '')],
  ])('control: %s is found by both', (_what, text) => {
    expect(checkConfig('f.yaml', text).config).toBeNull();
    expect(complaints(text).length).toBeGreaterThan(0);
  });

  it('describes every key at every depth, and uses every description', () => {
    const keys: [string, { description?: string }][] = [];
    const text = JSON.stringify(schema, (key, value) => {
      if (key === 'properties') keys.push(...Object.entries<object>(value));
      return value;
    });
    expect(keys.length).toBeGreaterThan(200);
    expect(keys.filter(([, { description }]) => !description).map(([key]) => key)).toEqual([]);
    const ofTypes = [...MANIFESTS.values()].map(({ descriptions }) => descriptions);
    const all = [DESCRIPTIONS, COMMON_DESCRIPTIONS, ...ofTypes].flatMap(Object.values);
    expect(all.filter((words) => !text.includes(words))).toEqual([]);
  });
});

describe('config/examples', () => {
  const listed = [...MANIFESTS.keys()].filter((type) => !DEMO_TYPES.includes(type));

  it.each(listed)('shows the type %s', (type) => {
    expect(file(`examples/${type}.yaml`)).toMatch(new RegExp(` type: ${type}[,\\s]`));
  });

  it.each(readdirSync(new URL('../../config/examples', import.meta.url)))('%s is valid', (name) => {
    const text = file(`examples/${name}`);
    for (const nodes of [null, ['node1', 'node2', 'node3']]) {
      const { faults } = checkGroupsFile(name, text, nodes);
      expect(faults.filter(({ severity }) => severity === 'error')).toEqual([]);
    }
    expect(complaints(text)).toEqual([]);
  });
});

it("the demo's address is valid, although the manual leaves it out", () => {
  const text = `groups:
  - name: demo
    resources:
      - type: emulated-address
        segment: /run/demo/segment.sock
        address: web
        target: { per-node: { node1: "127.0.0.1:8001", node2: "127.0.0.1:8002" } }
`;
  const { faults } = checkGroupsFile('demo.yaml', text, ['node1', 'node2']);
  expect(faults.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(complaints(text)).toEqual([]);
  expect([...manualPages().values()].join()).not.toContain('emulated-address');
});

it("the README's group is valid", () => {
  const [text = ''] = /(?<=^```yaml\n).*?(?=^```$)/ms.exec(file('../README.md')) ?? [];
  const { wanted, faults } = checkGroupsFile('shop.yaml', text, ['node1', 'node2', 'node3']);
  expect(faults).toEqual([]);
  expect(wanted?.groups.map(({ group }) => group)).toEqual(['shop']);
});

describe('the annotated example', () => {
  it('is valid, and has a word on every key that there is at the top', () => {
    const text = file('three-nodes.yaml');
    expect(checkConfig('three-nodes.yaml', text, { anyNode: true }).config).not.toBeNull();
    for (const key of Object.keys(fileSchema.shape)) {
      expect(text, key).toMatch(new RegExp(`^#? ?${key}:`, 'm'));
    }
  });

  it('is valid too when what is commented out is switched on', () => {
    const text = file('three-nodes.yaml')
      .replace(/^# ((?:operators|metrics|notifications|log|times):.*)$/gm, '$1')
      .replace(/^# ( {2,}[\w-]+:.*)$/gm, '$1')
      .replace(/^# ( {2}- .*)$/gm, '$1');
    const { config, faults } = checkConfig('three-nodes.yaml', text, { anyNode: true });
    expect(faults.filter(({ severity }) => severity === 'error')).toEqual([]);
    expect(config).toMatchObject({
      operators: { adminGroup: 'holdfast' },
      metrics: { host: '0.0.0.0', port: 9413 },
      notifications: [{}, {}, {}],
      log: { trace: '/var/lib/holdfast/trace' },
    });
    expect(complaints(text)).toEqual([]);
  });
});
