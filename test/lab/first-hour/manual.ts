/** Reads the commands that README tells an installer to type. */
import { readFileSync } from 'node:fs';
import { LabError } from '../kernel/lab-error.ts';

export type Command = {
  /** A node's name, or `owner`. */
  readonly on: string;
  readonly text: string;
  /** Lines that its output must contain. */
  readonly shows: readonly string[];
};

/** For two servers and a database. A command that is typed on both machines counts twice. */
export const MOST_COMMANDS = 10;
export const TWO_NODES: readonly string[] = ['node1', 'node2'];
export const THREE_NODES: readonly string[] = ['node1', 'node2', 'node3'];

const README = new URL('../../../README.md', import.meta.url);
const BLOCK = /(?<=^```console\n).*?(?=^```$)/gms;
const COMMAND = /^(\w+)# ((?:.*\\\n)*.*)\n((?:(?!\w+# ).*\n)*)/gm;

/** The commands between this heading and the next. The prompt `each#` gives one for each of `nodes`. */
export function commandsUnder(heading: string, nodes = THREE_NODES): readonly Command[] {
  const sections = readFileSync(README, 'utf8').split(/^#{2,} /m);
  const blocks = sections.find((text) => text.startsWith(`${heading}\n`))?.match(BLOCK);
  if (!blocks) throw new LabError('USAGE', `README has no commands under "${heading}"`);
  return [...blocks.join('').matchAll(COMMAND)].flatMap(
    ([, prompt = '', text = '', output = '']) => {
      const shows = output.split('\n').filter((line) => line !== '');
      return (prompt === 'each' ? nodes : [prompt]).map((on) => ({ on, text, shows }));
    },
  );
}
