/**
 * `holdfast logs` prints the output of a group's resources, one resource after the other. Each node keeps only what
 * was printed there. So the command asks the node that ran the group last, and `--follow` goes with the group.
 */
import { cleanText } from '../../lib/clean-text.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import type { OutputPiece } from '../../operator/api/operator.ts';
import { type CommandContext, groupStatusOf, printResult } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { paint } from '../render/terminal.ts';

type LogsOptions = {
  readonly follow?: boolean;
  readonly lines: number;
  readonly node?: string;
  readonly resource?: string;
};

/** The output shares its connection with the leases, so even a long backlog travels with pauses. */
const PAUSE_MS = { idle: 1_000, behind: 50 };

/** With `--follow`, only a signal or an error ends it. */
export async function logs(
  context: CommandContext,
  group: string,
  options: LogsOptions,
): Promise<ExitCode> {
  const reader = new OutputReader(context, group, options);
  if (options.follow) return await reader.follow();
  const { node, resources } = await reader.locate();
  if (node === null)
    context.progress(`${group} has not run on any node; see \`holdfast why ${group}\``);
  else if ((await reader.print(node, resources)).every(({ text }) => text === ''))
    context.progress(`${group} has printed nothing on ${node}; --node asks another node`);
  return EXIT.ok;
}

class OutputReader {
  readonly #context: CommandContext;
  readonly #group: string;
  readonly #options: LogsOptions;
  /** The key is the node and the resource. */
  readonly #cursors = new Map<string, string>();

  constructor(context: CommandContext, group: string, options: LogsOptions) {
    this.#context = context;
    this.#group = group;
    this.#options = options;
  }

  /** @throws {HoldfastError} UNKNOWN_GROUP, UNKNOWN_RESOURCE */
  async locate() {
    const found = await groupStatusOf(this.#context, this.#group);
    const { node = found.owner ?? found.previousOwner, resource } = this.#options;
    const all = found.resources.map((status) => status.resource);
    if (resource === undefined) return { node, resources: all };
    if (all.includes(resource)) return { node, resources: [resource] };
    throw new HoldfastError('UNKNOWN_RESOURCE', { resource, known: all.join(', ') });
  }

  async follow(): Promise<never> {
    const { clock, progress } = this.#context;
    const goOn = (error: unknown): readonly OutputPiece[] => {
      if (!hasCode(error, 'NODE_UNANSWERED')) throw error;
      progress(`waiting for ${error.context['node']}: ${error.context['detail']}`);
      return [];
    };
    for (let former: string | null = null; ;) {
      const { node, resources } = await this.locate();
      // The last messages of the former owner often say why the group has moved.
      if (former !== null && former !== node) await this.#drain(former, resources).catch(goOn);
      former = node;
      const pieces = node === null ? [] : await this.print(node, resources).catch(goOn);
      await clock.after(pieces.some(({ hasMore }) => hasMore) ? PAUSE_MS.behind : PAUSE_MS.idle);
    }
  }

  /** Prints the backlog of a former owner. */
  async #drain(node: string, resources: readonly string[]): Promise<void> {
    while ((await this.print(node, resources)).some(({ hasMore }) => hasMore))
      await this.#context.clock.after(PAUSE_MS.behind);
  }

  /** Prints the next piece of each resource. */
  async print(node: string, resources: readonly string[]): Promise<readonly OutputPiece[]> {
    const context = this.#context;
    const group = this.#group;
    const pieces = [];
    for (const resource of resources) {
      const source = `${node} ${resource}`;
      const cursor = this.#cursors.get(source);
      const { data } = await context.client.call('output', { group, node, resource, cursor });
      this.#cursors.set(source, data.cursor);
      const prefix = paint(context.terminal, 'dim', `${source} |`);
      for (const line of linesOf(data.text).slice(cursor === undefined ? -this.#options.lines : 0))
        printResult(context, { node, resource, line }, [`${prefix} ${line}`]);
      pieces.push(data);
    }
    return pieces;
  }
}

/** An application may log what its clients send. So no control character passes, not even a colour. */
function linesOf(text: string): readonly string[] {
  return text === '' ? [] : cleanText(text).replace(/\n$/, '').split('\n');
}
