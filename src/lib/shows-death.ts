/**
 * Reads the evidence of an assignment: the leader took the previous owner for dead, as opposed to one that gave the
 * group up. The dashboard's page needs it too, and cannot load files of `cluster/`.
 */
export function showsDeath({ kind }: { readonly kind: string }): boolean {
  return kind === 'silence' || kind === 'proof-of-death';
}
