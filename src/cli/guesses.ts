/**
 * Words that people try first, and that are no commands. Each says what to type instead, and runs nothing.
 * Without this, the command line suggests the most similar spelling, such as `init` for `edit`.
 */
import type { Command } from 'commander';

const ADVICE: readonly (readonly [words: readonly string[], advice: string])[] = [
  [
    ['edit', 'update', 'modify', 'change', 'set', 'configure'],
    'To edit a group, run `holdfast show GROUP > FILE`, change the file,\nand run `holdfast apply -f FILE`.',
  ],
  [
    ['create', 'add', 'new', 'define'],
    'To create a group, see `holdfast recipe` and `holdfast apply`.\nTo add a node, run `holdfast invite`.',
  ],
  [
    ['remove', 'rm', 'destroy'],
    'To delete a group, run `holdfast delete GROUP`.\nTo remove a node, run `holdfast member remove NODE`.',
  ],
  [
    ['list', 'ls', 'ps', 'get', 'nodes', 'resources'],
    '`holdfast groups` lists the groups and their resources, and `holdfast members` the nodes.',
  ],
  [
    ['describe', 'inspect', 'info', 'cat'],
    '`holdfast why NAME` explains a group or a node, and `holdfast show GROUP` prints a definition.',
  ],
  [['enable', 'up'], 'To start a group, run `holdfast start GROUP`.'],
  [['disable', 'down', 'kill'], 'To stop a group, run `holdfast stop GROUP`.'],
  [
    ['failover', 'switchover', 'migrate', 'relocate'],
    'To switch a group over to another node, run `holdfast move GROUP [NODE]`.',
  ],
  [['drain'], "To move a node's groups away, run `holdfast standby NODE`."],
  [
    ['rollback', 'undo'],
    "To restore a group's previous definition, run `holdfast apply --rollback GROUP`.",
  ],
  [['grow', 'resize'], 'To use an enlarged LUN, run `holdfast disk grow GROUP`.'],
];

/** People also try these below the noun `group`. */
const GROUP_VERBS = ['start', 'stop', 'restart', 'reload', 'move', 'delete', 'show', 'status'];

/** Adds a hidden command for each word. */
export function addGuesses(parent: Command): void {
  for (const [words, advice] of ADVICE) for (const word of words) refuse(parent, word, advice);
}

export function addGroupGuesses(group: Command): void {
  addGuesses(group);
  for (const verb of GROUP_VERBS) refuse(group, verb, `Leave the noun out: \`holdfast ${verb}\`.`);
}

function refuse(parent: Command, word: string, advice: string): void {
  parent
    .command(word, { hidden: true })
    .description(advice)
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments()
    .action(() => parent.error(`error: unknown command '${word}'\n${advice}`));
}
