/**
 * `holdfast completion bash|zsh|fish` generates a completion script from the commands of `program.ts`. The script
 * asks the daemon for the names of groups, volumes and nodes when the user presses TAB.
 */
import type { Command } from 'commander';
import { PROBLEMS } from '../lib/problems.ts';
import { type CommandContext, printResult, statusOf, usage } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { RECIPES } from './groups/recipes.ts';
import { visibleVerbs } from './help.ts';
import { namesIn } from './inspect/guess-name.ts';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
type Shell = (typeof SHELLS)[number];

/** One command, such as `config check`, with its options and the kind of its first argument. */
type Entry = {
  readonly words: string;
  readonly description: string;
  readonly options: readonly string[];
  readonly choices: readonly string[];
  readonly names: 'groups' | 'nodes' | 'definitions' | 'all' | 'files' | 'none';
};

/** The commands whose argument is one of a list that this release knows. */
const CHOICES: Readonly<Record<string, readonly string[]>> = {
  completion: SHELLS,
  problems: Object.keys(PROBLEMS).toSorted(),
  recipe: [...RECIPES.keys()],
};

/** @throws {HoldfastError} USAGE */
export async function completion(
  context: CommandContext,
  program: Command,
  shell: string,
): Promise<ExitCode> {
  const known = SHELLS.find((candidate): candidate is Shell => candidate === shell);
  if (known === undefined) {
    throw usage(`the shell is one of ${SHELLS.join(', ')}`);
  }
  const text = completionScript(program, known);
  return printResult(context, { ok: true, text }, [text]);
}

/** The hidden command that the scripts call. It prints one name a line, or nothing if no daemon answers. */
export async function completeNames(context: CommandContext, kind: string): Promise<ExitCode> {
  context.print(await askForNames(context, kind).catch(() => []));
  return EXIT.ok;
}

async function askForNames(context: CommandContext, kind: string): Promise<readonly string[]> {
  if (kind !== 'nodes') return namesIn((await statusOf(context)).data, kind);
  return namesIn({ members: (await context.client.call('members', {})).data, groups: [] }, kind);
}

export function completionScript(program: Command, shell: Shell): string {
  const visible = program.createHelp().visibleCommands(program);
  const entries = visible.flatMap((command) => entriesOf(command, []));
  const globals = optionsOf(program);
  if (shell === 'fish') return fish(entries, globals);
  const prelude = shell === 'zsh' ? 'autoload -U +X bashcompinit && bashcompinit\n' : '';
  return prelude + bash(entries, globals);
}

function entriesOf(command: Command, before: readonly string[]): readonly Entry[] {
  const words = [...before, command.name()];
  if (command.commands.length > 0)
    return visibleVerbs(command).flatMap((verb) => entriesOf(verb, words));
  const argument = command.registeredArguments[0]?.name() ?? '';
  return [
    {
      words: words.join(' '),
      description: command.description(),
      options: optionsOf(command),
      choices: CHOICES[words.join(' ')] ?? [],
      names: namesFor(argument),
    },
  ];
}

function namesFor(argument: string): Entry['names'] {
  if (argument === 'subject') return 'all';
  if (argument === 'group-or-volume') return 'definitions';
  if (argument === 'group') return 'groups';
  if (argument === 'node') return 'nodes';
  return argument === 'file' || argument === 'trace' ? 'files' : 'none';
}

function optionsOf(command: Command): readonly string[] {
  return command.options.filter(({ hidden }) => !hidden).flatMap(({ long }) => long ?? []);
}

function bash(entries: readonly Entry[], globals: readonly string[]): string {
  const first = [...new Set(entries.map(({ words }) => words.split(' ')[0]))].join(' ');
  const cases = entries.map(({ words, options, choices, names }) => {
    const all = [...choices, ...options, ...globals].join(' ');
    const local = names === 'files' ? '$(compgen -f -- "$word")' : '';
    const isLocal = names === 'files' || names === 'none';
    const ask = isLocal ? local : `$(holdfast complete-names ${names} 2>/dev/null)`;
    return `    "${words}"*) candidates="${all} ${ask}" ;;`;
  });
  const nested = Map.groupBy(
    entries.map(({ words }) => words.split(' ')).filter((words) => words.length > 1),
    ([head = '']) => head,
  );
  const families = [...nested].map(
    ([head, all]) => `    "${head} ") candidates="${all.map(([, second]) => second).join(' ')}" ;;`,
  );
  return `_holdfast() {
  local word="\${COMP_WORDS[COMP_CWORD]}" candidates="" line
  line="\${COMP_WORDS[*]:1:$((COMP_CWORD-1))} "
  case "$line" in
    " ") candidates="${first} ${globals.join(' ')}" ;;
${[...families, ...cases].join('\n')}
  esac
  case "\${COMP_WORDS[COMP_CWORD-1]}" in
    --group) candidates="$(holdfast complete-names groups 2>/dev/null)" ;;
    --volume) candidates="$(holdfast complete-names volumes 2>/dev/null)" ;;
    --resource|--up-to) candidates="$(holdfast complete-names resources 2>/dev/null)" ;;
    --node) candidates="$(holdfast complete-names nodes 2>/dev/null)" ;;
    --config|--socket|--svg|--data-directory) candidates="$(compgen -f -- "$word")" ;;
  esac
  COMPREPLY=($(compgen -W "$candidates" -- "$word"))
}
complete -o default -F _holdfast holdfast`;
}

function fish(entries: readonly Entry[], globals: readonly string[]): string {
  const quoted = (text: string): string => `'${text.replaceAll("'", "\\'")}'`;
  const lines = entries.flatMap(({ words, description, options, choices, names }) => {
    const [head = '', second] = words.split(' ');
    const seen = `-n '__fish_seen_subcommand_from ${second ?? head}'`;
    const offer =
      second === undefined
        ? `complete -c holdfast -n __fish_use_subcommand -a ${head} -d ${quoted(description)}`
        : `complete -c holdfast -n '__fish_seen_subcommand_from ${head}' -a ${second} -d ${quoted(description)}`;
    const flags = options.map((option) => `-l ${option.slice(2)}`);
    if (choices.length > 0) flags.push(`-a ${quoted(choices.join(' '))}`);
    if (names === 'files') flags.push('-F');
    else if (names !== 'none') flags.push(`-a '(holdfast complete-names ${names} 2>/dev/null)'`);
    return [offer, ...flags.map((flag) => `complete -c holdfast ${seen} ${flag}`)];
  });
  const heads = [...new Set(entries.map(({ words }) => words.split(' ')[0] ?? ''))];
  const families = heads.filter((head) =>
    entries.some(({ words }) => words.startsWith(`${head} `)),
  );
  return [
    'complete -c holdfast -f',
    ...globals.map((option) => `complete -c holdfast -l ${option.slice(2)}`),
    ...families.map((head) => `complete -c holdfast -n __fish_use_subcommand -a ${head}`),
    ...lines,
  ].join('\n');
}
