/** The kinds of evidence on which a leader assigns a group. Here, because the dashboard cannot load `cluster/`. */

export const EVIDENCE_KINDS = [
  'silence',
  'proof-of-death',
  'reported',
  'operator',
  'boot',
] as const;

/** The leader took the previous owner for dead, as opposed to one that gave the group up. */
export function showsDeath({ kind }: { readonly kind: (typeof EVIDENCE_KINDS)[number] }): boolean {
  return kind === 'silence' || kind === 'proof-of-death';
}
