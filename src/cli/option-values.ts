/** Parsers for the values of options, and options that several commands share. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { missingUnit, readDuration } from '../lib/duration.ts';

export const collect = (value: string, before: readonly string[] = []) => [...before, value];
export const count = integer(1, 9_999_999);

export function integer(least: number, most: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
    throw new InvalidArgumentError(`expected a number from ${least} to ${most}`);
  };
}

export function durationOption(flag: string, meaning: string, usual: string): Option {
  const option = new Option(`${flag} <duration>`, meaning).argParser(duration);
  return option.default(duration(usual), usual);
}

export function duration(text: string): number {
  const ms = readDuration(text);
  if (ms !== null) return ms;
  throw new InvalidArgumentError(
    missingUnit(text) ?? 'expected a duration such as 200ms, 2s, 1min or 8h',
  );
}

/** Adds the options of `await-result.ts`. */
export function waiting(command: Command): Command {
  return command
    .option('--no-wait', 'return as soon as the cluster has accepted the command')
    .addOption(durationOption('--timeout', 'how long to wait', '5min'));
}
