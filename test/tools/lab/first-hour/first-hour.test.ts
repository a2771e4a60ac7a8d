import { describe, expect, it } from 'vitest';
import { leftBehind } from './inventory.ts';
import { commandsUnder, MOST_COMMANDS, TWO_NODES } from './manual.ts';

describe.each([
  ['Deploy it', TWO_NODES],
  ['Deploy it on a mirror', ['witness', ...TWO_NODES]],
  ['Deploy it on two cloud VMs', ['witness', ...TWO_NODES]],
])('"%s" in the manual', (heading, machines) => {
  const commands = commandsUnder(heading, TWO_NODES);

  it('leads from apt on two nodes to a database in at most twelve commands', () => {
    const installing = commands.filter(({ text }) => text.startsWith('apt install'));
    expect(installing.map(({ on }) => on)).toEqual(machines);
    expect(commands.at(-1)?.shows.join()).toContain('accepting connections');
    expect(commands.length).toBeLessThanOrEqual(MOST_COMMANDS);
  });

  it("turns the package's own database off on both servers", () => {
    const disabling = commands.filter(({ text }) => text === 'systemctl disable --now postgresql');
    expect(disabling.map(({ on }) => on)).toEqual(TWO_NODES);
  });

  it('hides no second command in a line', () => {
    for (const { text } of commands) expect(text.replace(/'.*?'/g, '')).not.toMatch(/[;&|`]|\$\(/);
  });
});

it("a leftover is new or bears Holdfast's name, and is not the installer's own file", () => {
  const before = ['file /etc/hosts', 'file /usr/bin/holdfast'];
  const after = [
    ...before,
    'mount /srv/db',
    'file /root/db.yaml',
    'file /root/holdfast_1_amd64.deb',
  ];
  expect(leftBehind(before, after)).toEqual(['file /usr/bin/holdfast', 'mount /srv/db']);
});
