/** Reads the evidence of an assignment. It needs no schema, so the dashboard's page can load it. */
import type { Evidence } from './command.ts';

/** The leader took the previous owner for dead, as opposed to one that gave the group up. */
export function showsDeath({ kind }: Pick<Evidence, 'kind'>): boolean {
  return kind === 'silence' || kind === 'proof-of-death';
}
