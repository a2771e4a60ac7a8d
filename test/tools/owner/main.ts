/** `npm run sim:owner`: plays seeds of the owner's random test, and shrinks those that fail. */
import { createHash } from 'node:crypto';
import { parseArgs } from 'node:util';
import { play, shrink } from './play.ts';
import { type Script, scriptOf } from './script.ts';

const USAGE = `usage: npm run sim:owner -- [options]
  --seeds N   how many (default 1000), from --first N (default 1)
  --stop N    ends after this many failing seeds (default 3)
`;
const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1000' },
    first: { type: 'string', default: '1' },
    stop: { type: 'string', default: '3' },
    help: { type: 'boolean', default: false },
  },
});

const say = (line: string) => process.stdout.write(`${line}\n`);

function count(name: 'seeds' | 'first' | 'stop'): number {
  const value = Number(values[name]);
  if (!Number.isInteger(value) || value < 1) throw new Error(`--${name} is a positive number`);
  return value;
}

async function explain(script: Script, rule: string): Promise<void> {
  const smallest = await shrink(script, rule);
  const { violation, story } = await play(smallest);
  say(`seed ${script.seed} breaks "${rule}": ${violation?.words}`);
  say(JSON.stringify(smallest));
  say(story());
}

async function main(): Promise<number> {
  const digest = createHash('sha256');
  const failed: number[] = [];
  let played = 0;
  for (; played < count('seeds') && failed.length < count('stop'); played += 1) {
    const script = scriptOf(count('first') + played);
    const outcome = await play(script);
    digest.update(outcome.digest);
    if (outcome.violation === null) continue;
    failed.push(script.seed);
    await explain(script, outcome.violation.rule);
  }
  say(JSON.stringify({ played, failed, digest: digest.digest('hex').slice(0, 16) }));
  return failed.length === 0 ? 0 : 1;
}

if (values.help) say(USAGE);
else process.exitCode = await main();
