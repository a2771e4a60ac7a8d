/** Makes the manual's references from the real commands, configuration schema, metrics and routes. */
import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { ENVIRONMENT, EXIT_STATUSES } from '../../src/cli/help.ts';
import { createProgram } from '../../src/cli/program.ts';
import { configJsonSchema } from '../../src/config/json-schema.ts';
import { isParameter } from '../../src/config/resources.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { createMetrics } from '../../src/operator/metrics/metrics.ts';
import { openApiDocument } from '../../src/operator/server/openapi.ts';
import { QUORATE } from '../operator/server/fake-daemon.ts';
import { ROOT } from './tiers.ts';

/** The part of JSON Schema that the references read. */
export type Schema = {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly required?: readonly string[];
  readonly enum?: readonly string[];
  readonly const?: string;
  readonly description?: string;
};

const VERSION: string = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8')).version;
const GENERATED = '`npm run generate` writes this page from the source code.';
/** Fixed, so that the page does not depend on the terminal in which it is generated. */
const HELP_COLUMNS = 110;

const fenced = (text: string): string => `\`\`\`text\n${text.trimEnd()}\n\`\`\``;

function table(columns: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [columns, columns.map(() => '---'), ...rows].map(line).join('\n');
}

export function commandsPage(): string {
  const never = () => Promise.reject(new Error('the reference runs no command'));
  return `# Commands

This is the output of \`--help\` for each command. [Daily work](../operate/daily-work.md) lists the commands by task.
${GENERATED}

${commandSections(createProgram(VERSION, never, never), 'holdfast').join('\n\n')}

## Exit statuses

${fenced(EXIT_STATUSES)}

## Environment

${fenced(ENVIRONMENT)}
`;
}

function commandSections(command: Command, name: string): readonly string[] {
  let help = '';
  const writeOut = (text: string): void => {
    help += text;
  };
  command
    .configureOutput({
      writeOut,
      getOutHelpWidth: () => HELP_COLUMNS,
      getOutHasColors: () => false,
    })
    .outputHelp();
  const subcommands = command
    .createHelp()
    .visibleCommands(command)
    .filter((subcommand) => subcommand.name() !== 'help')
    .flatMap((subcommand) => commandSections(subcommand, `${name} ${subcommand.name()}`));
  return [`## ${name}\n\n${fenced(help)}`, ...subcommands];
}

/** The description of a key, followed by its values if they are a fixed list. */
export function meaningOf(schema: Schema): string {
  const values = (schema.anyOf?.[0] ?? schema).enum?.join(', ');
  return `${schema.description}${values ? ` Values: ${values}.` : ''}`;
}

/** A row for each key that `isListed` accepts, and for the keys nested in it, such as `restarts.count`. */
function keyRows(schema: Schema, isListed = (_key: string) => true, prefix = ''): string[][] {
  return Object.entries(schema.properties ?? {})
    .filter(([key, value]) => isListed(key) && value.description !== undefined)
    .flatMap(([key, value]) => {
      const isPerNode = value.anyOf?.some(({ properties }) => properties?.['per-node']);
      const isRequired = schema.required?.includes(key);
      const name = isRequired ? `**\`${prefix}${key}\`**` : `\`${prefix}${key}\``;
      const nested = value.items
        ? keyRows(value.items, undefined, `${prefix}${key}[].`)
        : keyRows(value, undefined, `${prefix}${key}.`);
      return [[`${name}${isPerNode ? '†' : ''}`, meaningOf(value)], ...nested];
    });
}

export function configurationPage(): string {
  const file: Schema = configJsonSchema();
  const group = assertDefined(file.properties?.['groups']?.items, 'a group');
  const volume = assertDefined(file.properties?.['volumes']?.items, 'a volume');
  const resource = assertDefined(group.properties?.['resources']?.items?.oneOf?.[0], 'a resource');
  const keys = (schema: Schema, isListed?: (key: string) => boolean): string =>
    table(['Key', 'Meaning'], keyRows(schema, isListed));
  return `# Configuration keys

Required keys are **bold**. Keys marked † may differ between nodes: \`{per-node: {node1: …, node2: …}}\`.
\`[]\` marks the entries of a list. [three-nodes.yaml](../../config/three-nodes.yaml) is a complete example.
${GENERATED}

## How values are read

A file is YAML in UTF-8, with anchors and \`<<\` if you like.
[Sizes and times](sizes.md#files-and-requests) has its largest
size.

- **A text is passed on as you wrote it**, with or without quotes. \`UMASK: 0027\`, \`VERSION: 1.10\` and
  \`DEBUG: True\` reach the program in these spellings. Write \`""\` for an empty text,
  and put \`null\` or \`~\` in quotes.
- **A number is never changed.** \`0x1F\` and \`1e3\` are numbers where a key takes one. Holdfast refuses a number
  that it would have to round, and one such as \`010\`, which could mean 10 or 8.
- **An invisible character is refused** in a key, a name, a path or the indentation (\`CONFIG_CHARACTER\`). Such a
  character, often a no-break space, comes with text that was pasted from a web page. If you need one, write it as an
  escape in double quotes: \`"/srv/a\\u00A0b"\`. The value of a variable and an argument of a command may contain one,
  unless they are a path.
- **Typographic quotes are no quotes for YAML.** \`[app, “Corner, shop”]\` is refused, because it would become three
  words.

## Node and cluster keys

These are the top-level keys of \`/etc/holdfast/holdfast.yaml\`, and of a file for \`holdfast apply\`.
[Daily work](../operate/daily-work.md#change-the-settings-of-a-node) explains how to change them.

${keys(file, (key) => key !== 'groups' && key !== 'volumes')}

## Group keys

Each entry of \`groups\` is a failover group.

${keys(group)}

## Keys of every resource

[Resource types](resource-types.md) lists the further parameters of each type, and its default timeouts.

${keys(resource, (key) => !isParameter(key))}

## Volume keys

Each entry of \`volumes\` is a [volume](../configure/volumes.md). Volumes are experimental.

${keys(volume)}
`;
}

export function metricsPage(): string {
  const build = { version: VERSION, node: 'node1', cluster: 'shop' };
  const registry = createMetrics({ build, processMetrics: false }).collect(QUORATE, 0);
  const rows = registry
    .getMetricsAsArray()
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map((metric) => {
      // prom-client keeps the labels on each metric, but its types omit them.
      const labels = 'labelNames' in metric ? (metric.labelNames as readonly string[]) : [];
      const labelList = labels.map((label) => `\`${label}\``).join(', ');
      return [`\`${metric.name}\``, String(metric.type), labelList, `${metric.help}.`];
    });
  return `# Metrics

Set \`metrics: 0.0.0.0:9413\` in the node's file, and let Prometheus scrape \`/metrics\` on every node.
A node also exports the standard \`process_\` and \`nodejs_\` metrics.
Holdfast comes with [alert rules and a Grafana dashboard](../../config/monitoring/alerts.yaml).
${GENERATED}

${table(['Metric', 'Type', 'Labels', 'Meaning'], rows)}
`;
}

export function openApiJson(): string {
  return JSON.stringify(openApiDocument(VERSION));
}
