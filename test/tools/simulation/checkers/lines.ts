/**
 * The files of one volume keep each acknowledged line, and each reader sees it. A machine that was frozen may read from
 * its cache for as long as P4 lets its address answer.
 */
import type { Report } from './report.ts';

/** A line stands for the file that ends with it. A later line has a greater id. */
export type Line = { readonly id: number; readonly previous: Line | null };

export const EMPTY: Line = { id: 0, previous: null };

export class LineChecker {
  readonly #report: Report;
  /** By file: the last acknowledged line. */
  readonly #last = new Map<string, Line>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** A frozen writer hears of its fsync late, when the file has grown. */
  acknowledged(host: string, file: string, line: Line): void {
    if (contains(this.#last.get(file) ?? EMPTY, line)) return;
    this.found(host, file, line);
    this.#last.set(file, line);
  }

  /** A member has read the file from the disk. */
  found(host: string, file: string, line: Line): void {
    this.#judge('no acknowledged line is lost', host, file, line);
  }

  read(by: { readonly name: string; readonly mayRead: boolean }, file: string, line: Line): void {
    if (!by.mayRead) this.#judge('no stale read', by.name, file, line);
  }

  #judge(rule: string, host: string, file: string, line: Line): void {
    const last = this.#last.get(file) ?? EMPTY;
    if (!contains(line, last)) this.#report(rule, host, `${file} lacks line ${last.id}`);
  }
}

function contains(end: Line, wanted: Line): boolean {
  let line: Line | null = end;
  while (line !== null && line.id > wanted.id) line = line.previous;
  return line === wanted;
}
