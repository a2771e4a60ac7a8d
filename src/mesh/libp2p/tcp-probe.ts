/**
 * Asks by a plain TCP connect whether a process listens at an address. `refused` is the quickest proof that
 * a daemon died. `connected` proves little, because the kernel also accepts for a frozen process.
 */
import type { Bound } from '../../linux/deadline.ts';
import { connectError } from '../../linux/network/endpoint.ts';
import { type Address, parseAddress, sourceAddress } from '../address.ts';
import type { ProbeResult } from '../mesh.ts';

/** `silent` also stands for an unreachable host and an abort. `from` keeps the probe on its interconnect. */
export async function probeTcp(
  to: Address,
  { from, ...bound }: Omit<Bound, 'clock'> & { readonly from?: string | null },
): Promise<ProbeResult> {
  const source = from ? sourceAddress(parseAddress(from)) : {};
  const error = await connectError({ ...to, ...source }, { ...bound, resets: true });
  if (error === null) return 'connected';
  return isRefusal(error) ? 'refused' : 'silent';
}

/** An abort by RST after the connect is no refusal: only a connect that was refused counts. */
export function isRefusal(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ECONNREFUSED';
}
