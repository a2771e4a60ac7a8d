/** Renders errors and configuration faults, each with its cause and remedy. */
import { type Fault, placeText } from '../../config/fault.ts';
import { HoldfastError, plain } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { harmless, type Lines, paint, type Terminal } from './terminal.ts';

/** Any error that ends a command. */
export function renderError(terminal: Terminal, error: unknown): Lines {
  if (!(error instanceof HoldfastError)) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return [`${paint(terminal, 'red', 'INTERNAL')}: ${PROBLEMS.INTERNAL.cause}`, text];
  }
  const { faults } = error.context;
  if (isFaults(faults)) return renderFaults(terminal, faults);
  const { code, cause, remedy, context } = error.toProblem();
  const facts = Object.entries(context).map(
    ([key, value]) => `  ${key}: ${harmless(plain(value))}`,
  );
  return [`${paint(terminal, 'red', code)}: ${cause}`, ...facts, `  remedy: ${remedy}`];
}

/** Each with its place first, as compilers write it, so that editors can jump there. */
export function renderFaults(terminal: Terminal, faults: readonly Fault[]): Lines {
  return faults.flatMap((fault) => {
    const { code, severity, subject, detail, remedy } = fault;
    const where = subject === '' ? [] : [`  where: ${subject}`];
    const mark = paint(terminal, severity === 'error' ? 'red' : 'yellow', `${severity} ${code}`);
    return [`${placeText(fault)}: ${mark}`, ...where, `  cause: ${detail}`, `  remedy: ${remedy}`];
  });
}

function isFaults(value: unknown): value is readonly Fault[] {
  return Array.isArray(value) && value.length > 0;
}

export const counted = (count: number, noun: string) => `${count} ${noun}${count === 1 ? '' : 's'}`;
