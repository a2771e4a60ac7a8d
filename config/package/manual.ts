/** Makes the manual pages from the command line's own help and from the problem codes. Reference: man(7). */
import type { Command } from 'commander';
import { ENVIRONMENT, EXIT_STATUSES } from '../../src/cli/help.ts';
import { PROBLEMS } from '../../src/lib/problems.ts';

type Page = readonly [path: string, text: string];
type Sections = Readonly<Record<string, readonly string[]>>;

const FILES = {
  '/etc/holdfast/holdfast.yaml': 'the configuration of this node',
  '/var/lib/holdfast': 'its key, its log and its trace',
  '/usr/share/holdfast': 'examples, the JSON Schema, and files for Prometheus and Grafana',
  '/usr/share/doc/holdfast/docs': 'the manual: how to set a cluster up, and how to run it',
};

export function manualPages(program: Command): readonly Page[] {
  const version = program.version() ?? '';
  const codes = Object.entries(PROBLEMS).toSorted(([a], [b]) => (a < b ? -1 : 1));
  const problems = page('holdfast-problems', 7, version, {
    NAME: ['holdfast-problems \\- the cause and the remedy of each problem code'],
    CODES: codes.map(([code, { cause, remedy }]) => item(code, `${cause}. Remedy: ${remedy}.`)),
  });
  return [...commandPages(program, program.name(), version), problems];
}

function commandPages(command: Command, name: string, version: string): readonly Page[] {
  const help = command.createHelp();
  const below = help.visibleCommands(command).filter((child) => child.name() !== 'help');
  const isTop = command.parent === null;
  const own = page(name, 1, version, {
    NAME: [`${name} \\- ${escaped(command.description())}`],
    SYNOPSIS: [escaped(help.commandUsage(command))],
    COMMANDS: below.map((child) => item(`${name}-${child.name()}(1)`, child.description())),
    ARGUMENTS: help
      .visibleArguments(command)
      .map((argument) => item(argument.name(), argument.description)),
    OPTIONS: help
      .visibleOptions(command)
      .map((option) => item(option.flags, help.optionDescription(option))),
    NOTES: longHelp(command).map(paragraph),
    'EXIT STATUS': isTop ? EXIT_STATUSES.split('\n').map(paragraph) : [],
    ENVIRONMENT: isTop ? ENVIRONMENT.split('\n').map(paragraph) : [],
    FILES: isTop ? Object.entries(FILES).map(([path, words]) => item(path, words)) : [],
    'SEE ALSO': [isTop ? '.BR holdfast\\-problems (7)' : '.BR holdfast (1)'],
  });
  return [
    own,
    ...below.flatMap((child) => commandPages(child, `${name}-${child.name()}`, version)),
  ];
}

/** The lines that `--help` prints below the options. */
function longHelp(command: Command): readonly string[] {
  let text = '';
  const writeOut = (more: string): void => {
    text += more;
  };
  command.configureOutput({ writeOut }).outputHelp();
  const rest = text.slice(command.helpInformation().length).trimEnd();
  return rest === '' ? [] : rest.split('\n').slice(1);
}

/** An indented line is an example or a row of a table, and keeps its form. */
function paragraph(line: string): string {
  if (line === '') return '.PP';
  return line.startsWith(' ') ? `.nf\n${escaped(line)}\n.fi` : escaped(line);
}

function page(name: string, section: number, version: string, sections: Sections): Page {
  const title = `.TH ${name.toUpperCase()} ${section} "" "Holdfast ${version}"`;
  const body = Object.entries(sections).flatMap(([heading, lines]) =>
    lines.length === 0 ? [] : [`.SH ${heading}`, ...lines],
  );
  return [`man${section}/${name}.${section}`, [title, '.nh', '.ad l', ...body, ''].join('\n')];
}

function item(term: string, words: string): string {
  return `.TP\n\\fB${escaped(term)}\\fR\n${escaped(words)}`;
}

/** Without these, roff would print typographic dashes and quotes, which a shell does not accept. */
const ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\e',
  '-': '\\-',
  "'": '\\(aq',
  '`': '\\(ga',
  '~': '\\(ti',
  '…': '...',
};

function escaped(text: string): string {
  return text
    .replace(/./g, (character) => ESCAPES[character] ?? character)
    .replace(/^\./gm, '\\&.');
}
