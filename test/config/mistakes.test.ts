/** Typical mistakes. Each gives one message, which says where it is, what is wrong and what to do. */
import { describe, expect, it } from 'vitest';
import type { Fault } from '../../src/config/fault.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { checkConfig } from '../../src/config/load.ts';
import { edited, VALID } from './fixture.ts';

const NODE = VALID.slice(0, VALID.indexOf('groups:'));
const DISK = `      - name: db-disk
        type: disk
        identity: naa.6001
`;
const DB = `  - name: db
    preferred: [node1, node2]
    resources:
${DISK}      - name: db-data
        type: filesystem
        disk: db-disk
        directory: /var/lib/postgresql
        fstype: ext4
        options: [noatime]
      - name: db-ip
        type: floating-ip
        address: 10.99.3.100/24
        device: eth3
      - name: postgresql
        type: application
        needs: [db-data, db-ip]
        command: [postgres, -i]
`;
const WEB = `  - name: web
    resources:
      - { name: ip, type: floating-ip, address: 10.99.3.100/24, device: eth3 }
`;
const GROUPS = `groups:\n${DB}`;

const outputOf = ({ faults }: { readonly faults: readonly Fault[] }) =>
  faults.map(({ subject, detail, remedy }) => `${subject} | ${detail} | ${remedy}`);

const IN_GROUPS = [
  ['too little indentation', ' type: filesystem', 'type: filesystem'],
  ['too much indentation', ' type: filesystem', '  type: filesystem'],
  ['an item out of line', ' - name: db-ip', '- name: db-ip'],
  ['a tab', '        disk:', '\tdisk:'],
  ['no colon', ' directory:', ' directory'],
  ['no dash', '- name: db-ip', '  name: db-ip'],
  ['an open bracket', '[noatime]', '[noatime'],
  ['an open quote', 'eth3', '"eth3'],
  ['a misspelt key', 'preferred', 'prefered'],
  ["a resource's key in a group", 'preferred: [node1, node2]', 'files: [/etc/db.conf]'],
  ['a misspelt parameter', 'options', 'option'],
  ["Pacemaker's name for a parameter", 'device', 'nic'],
  ['a misspelt inner key', 'preferred: [node1, node2]', 'restarts: { cont: 1, within: 1s }'],
  ['an unknown phase', 'preferred: [node1, node2]', 'budgets: { totl: 1s }'],
  ['parameters in a block of their own', 'device: eth3', 'parameters: { device: eth3 }'],
  ['one address in two groups', DB, DB + WEB],
  ['no disk for the file system', DISK, ''],
  ["Pacemaker's name for an address", 'floating-ip', 'IPaddr2'],
  ["Pacemaker's name for a unit", 'application', 'service'],
  ['a device name as identity', 'naa.6001', '/dev/sdb'],
  ['a relative path', '/var/lib/postgresql', 'postgresql'],
  ['a command as one text', '[postgres, -i]', 'postgres -i'],
  ['a list in a command', '-i]', '[-p]]'],
  ['a no-break space after a path', 'lib/postgresql', 'lib/postgresql\u00a0'],
  ['typographic quotes', '-i]', '-c, “a, b”]'],
  ['an octal number', 'preferred: [node1, node2]', 'priority: 010'],
  ['a copied group', DB, DB + DB],
  ['a copied resource', DISK, DISK + DISK],
  ['a netmask', '/24', '/255.255.255.0'],
  ['a misspelt need', 'db-data, db-ip', 'db-date, db-ip'],
  ['a group after itself', 'preferred: [node1, node2]', 'after: [db]'],
] as const;

const IN_NODE = [
  ['no interconnect', '[lan-a, lan-b]', '[]'],
  ['a renamed interconnect', '[lan-a, lan-b]', '[lan-a, lan-c]'],
  ['a renamed member', 'name: node1', 'name: one'],
  ['a slow detection', 'timeouts: {}', 'timeouts: { detection: 5s }'],
  ['groups only, for a daemon', NODE, ''],
] as const;

describe('one mistake gives one message', () => {
  it('control: both kinds of file are good', () => {
    expect(outputOf(checkConfig('f', NODE + GROUPS))).toEqual([]);
    expect(outputOf(checkGroupsFile('f', GROUPS, null))).toEqual([]);
  });

  it('in the words of mistakes.txt', async () => {
    const texts = [...IN_GROUPS, ...IN_NODE].map(([name, from, to]) => {
      const messages = outputOf(checkConfig('f', edited(from, to, NODE + GROUPS)));
      expect.soft(messages, name).toHaveLength(1);
      return `${name}\n  ${messages}\n`;
    });
    await expect(texts.join('')).toMatchFileSnapshot('mistakes.txt');
  });

  it.each(IN_GROUPS)('in a file with groups only: %s', (_name, from, to) => {
    const messages = outputOf(checkGroupsFile('f', edited(from, to, GROUPS), null));
    expect(messages).toEqual([expect.stringMatching(/^(after )?group (db|web)/)]);
  });

  it.each([
    ['a misspelt key', /(?<=[a-z]):(?=\s)/g, 'x:'],
    ['a tab', /^ +/gm, '\t'],
    ['one space less', /^ /gm, ''],
    ['a value of the wrong kind', /(?<=: )\S.*/g, '[[]]'],
  ])('at any place of a file: %s', (_name, pattern, to) => {
    for (const { index, 0: from } of VALID.matchAll(pattern)) {
      const before = VALID.slice(0, index) + to;
      const text = before + VALID.slice(index + from.length);
      const messages = outputOf(checkConfig('f', text, { anyNode: true }));
      expect.soft(messages, `${before.slice(-30)}: ${messages}`).toHaveLength(1);
    }
  });

  it("for a node's file given to apply", () => {
    expect(outputOf(checkGroupsFile('f', VALID, null))).toEqual([
      expect.stringMatching(/file of a node/),
    ]);
  });
});

it.each([
  ['before lines that are indented further', 'name: db\n', 'name: "db\n'],
  ['in a list', '[noatime]', "['noatime]"],
  ['before an escaped quote', 'name: db\n', "name: 'db\n    # it''s\n"],
  ['that a later value closes', 'name: db\n', 'name: "db\n    priority: "1"\n'],
  ['before a backslash', 'name: db\n', 'name: "db\n    # C:\\dos\n'],
  ['in the last line', /\n$/, '\n    priority: "1'],
])('an open quote %s is reported where it opens', (_name, from, to) => {
  const text = GROUPS.replace(from, to);
  const lines = text.slice(0, text.search(/["']/)).split('\n');
  const place = { line: lines.length, column: (lines.at(-1)?.length ?? 0) + 1 };
  expect(checkGroupsFile('f', text, null).faults).toMatchObject([
    { detail: 'a quote is not closed', ...place },
  ]);
});

it('a group without a disk gets a warning, until it has a power-fence', () => {
  expect(outputOf(checkGroupsFile('f', `groups:\n${WEB}`, null))).toEqual([
    'group web | group web has no disk, so the storage cannot fence a frozen node | add a `power-fence`, or accept it',
  ]);
  const power = '{ name: p, type: power-fence, devices: [{ node: a, program: /x }] }';
  expect(outputOf(checkGroupsFile('f', `groups:\n${WEB}      - ${power}`, null))).toEqual([]);
});

it('a group with two power-fences is refused', () => {
  const power = (name: string) =>
    `      - { name: ${name}, type: power-fence, devices: [{ node: a, program: /x }] }\n`;
  const told = outputOf(checkGroupsFile('f', `groups:\n${WEB}${power('p')}${power('q')}`, null));
  expect(told).toEqual([expect.stringContaining('type power-fence is already used')]);
});
