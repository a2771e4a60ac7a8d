/** What the parser refuses, and how much it declares. No command runs here. */
import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { createParser, createProgram } from '../../src/cli/program.ts';

const never = () => Promise.reject(new Error('no command runs here'));

const treeOf = (command: Command): readonly Command[] => [
  command,
  ...command.commands.flatMap(treeOf),
];

function quietProgram(): Command {
  const program = createProgram('0', never, never);
  for (const command of treeOf(program)) command.configureOutput({ writeErr: () => {} });
  return program;
}

const DEFAULTS = /^--(socket|config|data-directory|timeout|because|log-file|log-format|trace)$/;

it('no option of any command drops a value, unless it sets a default', () => {
  const refused: string[] = [];
  for (const command of treeOf(quietProgram())) {
    for (const option of command.options.filter(({ required }) => required)) {
      const isOwnName =
        option.long === '--node' && command.helpInformation().includes('--config <');
      if (DEFAULTS.test(option.long ?? '') || isOwnName) continue;
      const value = option.argChoices?.[0] ?? (/duration|<time>/.test(option.flags) ? '1s' : '1');
      const give = () => command.parseOptions([`${option.long}=${value}`]);
      give();
      if (Array.isArray(command.getOptionValue(option.attributeName()))) {
        give();
        expect(command.getOptionValue(option.attributeName()), option.flags).toHaveLength(2);
      } else {
        expect(give, option.flags).toThrow(/takes one value/);
        refused.push(`${command.name()} ${option.long}`);
      }
    }
  }
  expect(refused).toEqual(expect.arrayContaining(['history --node', 'import --output']));
});

it.each([
  'group import cib.xml -o a --output=b',
  'group import cib.xml -oa -ob',
  'history --limit 1 --limit 2',
])('`holdfast %s` is refused', (typed) => {
  expect(() => quietProgram().parse(typed.split(' '), { from: 'user' })).toThrow(/takes one value/);
});

it("a wrapper's defaults can be overridden", () => {
  const run = quietProgram().commands.find((command) => command.name() === 'run');
  run?.parseOptions('--config a --node n1 --config b --node n2'.split(' '));
  expect(run?.opts()).toMatchObject({ config: 'b', node: 'n2' });
});

it('every --yes has -y', () => {
  const options = treeOf(quietProgram()).flatMap((command) => command.options);
  const shorts = options.filter(({ long }) => long === '--yes').map(({ short }) => short);
  expect(new Set(shorts)).toEqual(new Set(['-y']));
});

function declaredFor(typed: string): readonly string[] {
  const parser = createParser('0', never, never);
  parser.parseOptions(typed.split(' '));
  return parser.commands.map((command) => command.name());
}

it('a question declares few commands, and the help and an unknown word declare all', () => {
  expect(declaredFor('--because move members')).toEqual(['status', 'members', 'groups', 'volumes']);
  const all = quietProgram().commands.map((command) => command.name());
  for (const typed of ['--help members', 'help move', 'membres'])
    expect(declaredFor(typed)).toEqual(all);
});
