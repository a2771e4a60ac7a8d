/**
 * The first steps that the manual tells, as text: commands after `$`, each with what it answered. What
 * differs from run to run (times, places in the log, who leads, the version) counts as the same; who
 * serves and why does not.
 */
export type Step = {
  readonly command: string;
  /** Empty: the page does not show it. */
  readonly output: readonly string[];
};

const BLOCK = /(?<=^```console\n).*?(?=^```$)/ms;

/** The page names no release, so it has this placeholder in the column VERSION. */
const ANY_VERSION = [/(?<= )\d+\.\d+\.\d+(?= )/g, 'x.y.z'] as const;

/** The steps of the first console block. */
export function stepsIn(text: string): readonly Step[] {
  const steps: { command: string; output: string[] }[] = [];
  for (const line of (BLOCK.exec(text)?.[0] ?? '').trimEnd().split('\n')) {
    const last = steps.at(-1);
    if (line.startsWith('$ ')) steps.push({ command: line.slice(2), output: [] });
    else if (last?.command.endsWith('\\')) last.command += `\n${line}`;
    else last?.output.push(line);
  }
  return steps.map(({ command, output }) => ({ command, output: trimmed(output) }));
}

/** The same text with these steps in it. */
export function withSteps(text: string, steps: readonly Step[]): string {
  const lines = steps.flatMap(({ command, output }) => [
    `$ ${command}`,
    ...(output.length === 0 ? [] : [...output.map((line) => line.replace(...ANY_VERSION)), '']),
  ]);
  return text.replace(BLOCK, () => `${lines.join('\n').trimEnd()}\n`);
}

const SAME: readonly (readonly [RegExp, string])[] = [
  [/\s+/g, ' '],
  ANY_VERSION,
  [/\b\d+(\.\d+)? (ms|s|min|h)( \d+ (s|min))?\b/g, 'TIME'],
  [/#\d+( \w{3} \d+ [\d:]{8})?/g, '#'],
  [/\b\w{3} \d+ [\d:]{8}/g, 'DATE'],
  [/\b(term|commit) \d+/g, '$1'],
  [/\bleader node\d/g, 'leader'],
  [/\bThe leader, node\d,/g, 'The leader'],
  [/\b(seen by|and) node\d led\b/g, '$1 led'],
  // Only who leads says how far the others are behind.
  [/ LAG\b/g, ''],
  [/ (leader|voter|learner) \d+ /g, ' $1 '],
  [/ (alive|suspect|dead) (online) (leader|voter)\b/g, ' $1 $2 votes'],
  // Whether its connections were closed before its network was gone is a race.
  [
    /had (heard nothing from|proof that no daemon runs on) (node\d)[^#]*?\.(?= (#|now) )/g,
    'lost $2.',
  ],
  // The same race, and an election, change the cause and the steps of the outage.
  [/Cause: [^#]*?The time went to: [^#]*?TIME\./g, 'ACCOUNT'],
];

export function normalised(output: readonly string[]): string {
  return SAME.reduce((text, [pattern, by]) => text.replace(pattern, by), output.join('\n').trim());
}

function trimmed(lines: readonly string[]): readonly string[] {
  return lines.join('\n').trim() === '' ? [] : lines.join('\n').trimEnd().split('\n');
}
