/** Reads the commands that the manual tells an installer to type. */
import { manualPages } from '../../manual-pages.ts';
import { LabError } from '../kernel/lab-error.ts';

export type Command = {
  /** A node's name, or `owner`. */
  readonly on: string;
  readonly text: string;
  /** Lines that its output must contain. */
  readonly shows: readonly string[];
};

/** For two servers and a database. A command that is typed on both machines counts twice. */
export const MOST_COMMANDS = 12;
export const TWO_NODES: readonly string[] = ['node1', 'node2'];
export const THREE_NODES: readonly string[] = ['node1', 'node2', 'node3'];

const FENCE = '```';
const COMMAND = /^(\w+)# ((?:.*\\\n)*.*)\n((?:(?!\w+# ).*\n)*)/gm;

/** The blocks of one language between this heading, on any page, and the next, without their fences. */
export function blockUnder(heading: string, language: string): string {
  const sections = [...manualPages().values()]
    .flatMap((page) => page.split(/^#{2,} /m))
    .filter((text) => text.startsWith(`${heading}\n`));
  const block = new RegExp(`(?<=^${FENCE}${language}\\n).*?(?=^${FENCE}$)`, 'gms');
  const blocks = sections.length === 1 ? sections[0]?.match(block) : null;
  if (!blocks) throw new LabError('USAGE', `the manual needs one "${heading}" with ${language}`);
  return blocks.join('');
}

/** The commands under a heading. The prompt `each#` gives one for each of `nodes`. */
export function commandsUnder(heading: string, nodes = THREE_NODES): readonly Command[] {
  return [...blockUnder(heading, 'console').matchAll(COMMAND)].flatMap(
    ([, prompt = '', text = '', output = '']) => {
      const shows = output.split('\n').filter((line) => line !== '');
      return (prompt === 'each' ? nodes : [prompt]).map((on) => ({ on, text, shows }));
    },
  );
}
