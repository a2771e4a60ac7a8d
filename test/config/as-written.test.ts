/** A value reaches its program as it stands in the file, or the fault names its cause. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Document, parse } from 'yaml';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { checkConfig } from '../../src/config/load.ts';
import { readConfigText, Source } from '../../src/config/source.ts';
import { writtenGroup } from '../../src/config/written.ts';
import { yamlText } from '../../src/config/yaml-text.ts';
import { scratch } from '../tools/scratch.ts';
import { edited, VALID } from './fixture.ts';

const DISK = 'naa.600140500000000a5e00000000000004';
const file = (resource: string) =>
  `groups:\n  - name: shop\n    resources:\n      - { type: disk, identity: ${DISK} }\n      - ${resource}\n`;
const check = (text: string) => checkGroupsFile('f', text, null);
const told = (text: string) =>
  check(text).faults.map(
    ({ severity, line, column, detail }) => `${severity} ${line}:${column} ${detail}`,
  );

/** The parameters of the last resource. They must be the same after `show` and `apply`. */
function parametersOf(text: string) {
  const { wanted, faults } = check(text);
  expect(faults).toEqual([]);
  const groups = wanted?.groups ?? [];
  const shown = yamlText(new Document({ groups: groups.map((group) => writtenGroup(group)) }));
  expect(check(shown)).toMatchObject({ wanted: { groups }, faults: [] });
  return groups[0]?.resources.at(-1)?.parameters;
}

describe('where a text is wanted', () => {
  it.each([
    ...'0027 0123 1.10 15.0 +49301234 1e3 -0 .5 .inf .NaN 0o17 1_000 12:30 2024-01-02'.split(' '),
    ...'5432 1.5 true True FALSE no 12345678901234567890 0x6001405abcdef012'.split(' '),
  ])('%s stays as it is', (value) => {
    const application = `{ type: application, command: [app, ${value}], environment: { V: ${value} },
          readiness: { command: [probe, ${value}] } }`;
    expect(parametersOf(file(application))).toMatchObject({
      command: ['app', value],
      environment: [`V=${value}`],
      readiness: ['command', 'probe', value],
    });
    const ocf = file('{ type: ocf, agent: "heartbeat:Dummy", parameters: { <<: *all, b: *one } }');
    expect(parametersOf(`x-all: &all { a: &one ${value} }\n${ocf}`)).toMatchObject({
      parameters: [`a=${value}`, `b=${value}`],
    });
  });

  it('names and keys may look like numbers, and two equal ones are still found', () => {
    const group = (name: string) => `  - { name: ${name}, uses: { 010: 1 }, resources: [] }\n`;
    const { wanted } = check(`groups:\n${['7', '007', '1.10'].map(group).join('')}`);
    expect(wanted?.groups.map(({ group }) => group)).toEqual(['7', '007', '1.10']);
    expect(wanted?.groups[0]?.policy?.uses).toEqual({ '010': 1 });
    expect(check(`groups:\n${group('7')}${group('"7"')}`).faults).toMatchObject([
      { code: 'DUPLICATE_NAME' },
    ]);
  });

  it('a forgotten value is refused, and null is no name', () => {
    expect(told(file('{ type: application, command: [a], environment: { V: } }'))).toHaveLength(1);
    expect(told(file('{ type: application, command: [a], user: null }'))).toHaveLength(1);
  });

  it.each(['~', 'null', 'NULL'])('%s is text in a list, and refused after a key', (value) => {
    const application = `{ type: application, command: [app, ${value}] }`;
    expect(parametersOf(file(application))).toMatchObject({ command: ['app', value] });
    for (const resource of [
      `{ type: application, command: [a], environment: { V: ${value} } }`,
      `{ type: filesystem, directory: /srv, options: ${value} }`,
    ])
      expect(check(file(resource)).wanted).toBeNull();
  });

  it.each(['~', 'null', 'true', '7', '[a]'])('a resource of the type %s is not dropped', (type) => {
    expect(check(file(`{ name: data, type: ${type}, directory: /srv }`)).wanted).toBeNull();
  });

  it('any text survives `show` and `apply`', async () => {
    const unit = fc.oneof(
      fc.constantFrom(...' \n\t\r/]}#:,"\'|>\u00a0\u200b\u202e\ufeff\u0085“”0'),
      fc.string({ unit: 'grapheme', minLength: 1, maxLength: 1 }),
    );
    await fc.assert(
      fc.property(fc.string({ unit }), (text) => {
        const data = { path: text, environment: { V: text }, command: ['a', text] };
        const source = new Source('f', yamlText(new Document(data)));
        expect([source.value, source.faults, source.tolerated.size]).toEqual([data, [], 0]);
      }),
    );
  });
});

describe('where a number or a boolean is wanted', () => {
  const rule = (mark: string) => file(`{ type: routing-rule, table: 5, mark: ${mark} }`);

  it.each([
    ['0x1F', 31],
    ['0o17', 15],
    ['1e3', 1_000],
    ['+5', 5],
    ['07', 7],
    ['08', 8],
    ['5.0', 5],
  ])('%s is %d', (text, mark) => expect(parametersOf(rule(text))).toMatchObject({ mark }));

  it.each([
    ['0027', /begins with a zero.* 27.* octal 23/],
    ['1.00000000000000000001', /would be rounded to 1$/],
    ['"5"', /not valid/],
  ])('%s is refused with its cause', (text, cause) => {
    expect(told(rule(text))).toEqual([expect.stringMatching(cause)]);
  });

  it('False is false', () => {
    const { wanted } = check(file('{ type: application, command: [a], critical: False }'));
    expect(wanted?.groups[0]?.resources[1]?.critical).toBe(false);
  });
});

describe('an invisible character is named with its place', () => {
  const mount = (directory: string) => file(`{ type: filesystem, directory: ${directory} }`);

  it.each([
    '00A0',
    '200B',
    '200D',
    '200E',
    '202E',
    '2060',
    '00AD',
    '3164',
    'FEFF',
    '2028',
    '0007',
    '0085',
    'E0041',
  ])('U+%s', (hex) => {
    const odd = String.fromCodePoint(Number.parseInt(hex, 16));
    for (const text of [
      mount(`/srv/a${odd}`),
      mount(`"/srv/${odd}a"`),
      mount('/a').replace('directory', `direc${odd}tory`),
      mount('/a').replace('shop', `shop${odd}`),
      mount('/a').replace('    resources', `${odd}${odd}  resources`),
      mount('/a').replace('name: ', `name:${odd}`),
      file(`{ type: floating-ip, address: 192.0.2.1/24, device: eth0${odd} }`),
      file(`{ type: application, command: [app${odd}] }`),
      `x-data: &data /srv/${odd}\n${mount('*data')}`,
    ]) {
      const lines = text.slice(0, text.indexOf(odd)).split('\n');
      const place = `${lines.length}:${(lines.at(-1)?.length ?? 0) + 1}`;
      expect(told(text), text).toEqual([expect.stringMatching(`^error ${place} .*U\\+${hex}`)]);
    }
  });

  it('an escape is deliberate, and ordinary writing is allowed', () => {
    expect(parametersOf(mount('"/srv/a\\u00a0b"'))).toMatchObject({ directory: '/srv/a\u00a0b' });
    for (const directory of [
      '/srv/büro',
      '/srv/店',
      '/srv/می\u200cروم',
      '/srv/❤\ufe0f',
      '/srv/l’été',
    ])
      expect(parametersOf(mount(directory))).toMatchObject({ directory });
    const environment = '{ A: Été\u00a0!, B: "10\u00a0km", C: Le «\u00a0café\u00a0» }';
    const text = `# a\u00a0remark\n${file(`{ type: application, command: [a], environment: ${environment} }`)}`;
    expect(parametersOf(text)).toMatchObject({
      environment: ['A=Été\u00a0!', 'B=10\u00a0km', 'C=Le «\u00a0café\u00a0»'],
    });
  });

  it.each([
    ['[app, --title, “Corner, shop”]', /^error 5:54 .*U\+201C.* splits/],
    ['[app, --title=„Corner, shop“]', /^error .*U\+201E.* splits/],
    ['[‘/bin/app’]', /^error .*U\+2018/],
    ['[app, “shop”]', /^warning .*U\+201C/],
    ['[app, --port\u00a080]', /^warning .*U\+00A0/],
  ])('in the command %s', (command, fault) => {
    const text = file(`{ type: application, command: ${command} }`);
    expect(told(text)).toEqual([expect.stringMatching(fault)]);
  });

  it('a node that has run with such a file only warns, and keeps its values', () => {
    const text = edited('number: 3', 'number: 010', edited('/srv/ledger', '/srv/ledger\u00a0'));
    const { config, faults } = checkConfig('f', text, {}, 'warning');
    expect(config?.members[2]?.number).toBe(10);
    expect(faults.map(({ code }) => code)).toEqual(['CONFIG_INVALID', 'CONFIG_CHARACTER']);
  });
});

describe('a file', () => {
  it.each([
    Buffer.from('a: büro', 'latin1'),
    Buffer.from('\ufeffa: b', 'utf16le'),
    Buffer.from('a: b', 'utf16le'),
  ])('in another encoding is refused as not UTF-8: %#', async (bytes) => {
    const path = join(scratch('holdfast-config-'), 'file');
    writeFileSync(path, bytes);
    await expect(readConfigText(path)).rejects.toMatchObject({
      context: { detail: expect.stringContaining('UTF-8') },
    });
  });

  it.each([
    VALID,
    `\ufeff${VALID.replaceAll('\n', '\r\n')}`,
    'a:\n  b: [\n    x,\n  ]\n  c: {\n    d: e # f\n  }\n',
    'a: |\n  } first\n  f() {\n  }\nb: >-\n  [\n  ]\nc: "x\n  ] y"\n',
    'a: &a { z: 1, y: 2 }\nb: &b { y: 3, x: 4 }\nc: { w: 0, <<: [*a, *b], z: 5 }\n',
    'a: { b:\t"c\td",\te: [f] }\t# g\n',
    '%YAML 1.2\n---\na: !!str 5\nb: !!int "5"\n"<<": c\n...\n',
    JSON.stringify({ a: [{ b: null }, '\u0001'] }, null, '\t'),
  ])('has the same values, in the same order, as for another parser: %#', (text) => {
    expect(JSON.stringify(new Source('f', text).value)).toBe(
      JSON.stringify(parse(text, { merge: true })),
    );
  });
});
