/** A mistake in a configuration file, with its position. All faults of a file are reported together. */
import { HoldfastError } from '../lib/error.ts';
import { PROBLEMS, type ProblemCode } from '../lib/problems.ts';

/** Keys and indices from the top of the file. */
export type Path = readonly (string | number)[];

export type Fault = {
  readonly code: ProblemCode;
  readonly severity: 'error' | 'warning';
  readonly file: string;
  /** Both count from 1; 0 when the place is unknown. */
  readonly line: number;
  readonly column: number;
  /** Such as `groups[0].resources[2].needs[0]`; empty for the file as a whole. */
  readonly path: string;
  /** Such as `group db, resource data`. Empty outside of groups and members. */
  readonly subject: string;
  /** What is wrong in this case. */
  readonly detail: string;
  readonly remedy: string;
};

/** `groups[0].resources[2].needs`; keys that are no plain words stand in quotes. */
export function pathText(path: Path): string {
  return path.reduce<string>((text, part) => {
    if (typeof part === 'number') return `${text}[${part}]`;
    if (!/^[A-Za-z_][\w-]*$/.test(part)) return `${text}[${JSON.stringify(part)}]`;
    return text === '' ? part : `${text}.${part}`;
  }, '');
}

/** `file:line:column`, as editors and compilers write it. */
export function placeText(fault: Fault): string {
  return fault.line === 0 ? fault.file : `${fault.file}:${fault.line}:${fault.column}`;
}

/** Makes one error that has the code of the first fault, and all faults in its context. */
export function faultsToError(faults: readonly Fault[]): HoldfastError {
  const ordered = faults.filter((fault) => fault.severity === 'error');
  const first = ordered[0];
  if (first === undefined) throw new HoldfastError('INTERNAL', { detail: 'no fault to report' });
  return new HoldfastError(first.code, {
    place: placeText(first),
    path: first.path,
    detail: first.detail,
    faults: ordered.map((fault) => {
      const { cause } = PROBLEMS[fault.code];
      return { ...fault, place: placeText(fault), cause };
    }),
  });
}
