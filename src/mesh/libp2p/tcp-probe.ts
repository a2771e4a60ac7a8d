/**
 * Asks by a plain TCP connect whether a process listens at an address. `refused` is the quickest proof that
 * a daemon died. `connected` proves little, because the kernel also accepts for a frozen process.
 */
import { connect } from 'node:net';
import type { Millis } from '../../lib/ids.ts';
import type { Address } from '../address.ts';
import type { ProbeResult } from '../mesh.ts';

export type ProbeOptions = {
  readonly address: Address;
  /** `sourceAddress`: keeps the probe on its interconnect. */
  readonly source: { readonly localAddress?: string };
  readonly timeoutMs: Millis;
  readonly signal?: AbortSignal;
};

/** `silent` also stands for a network or host that is unreachable, a time-out and an abort. */
export function probeTcp(options: ProbeOptions): Promise<ProbeResult> {
  const { address, source, timeoutMs } = options;
  const late = AbortSignal.timeout(timeoutMs);
  const signal = options.signal ? AbortSignal.any([options.signal, late]) : late;
  return new Promise((resolve) => {
    if (signal.aborted) {
      resolve('silent');
      return;
    }
    const socket = connect({ host: address.host, port: address.port, ...source });
    const end = (result: ProbeResult): void => {
      signal.removeEventListener('abort', onAbort);
      // RST: the port is free again at once, on both sides.
      socket.resetAndDestroy();
      resolve(result);
    };
    const onAbort = (): void => end('silent');
    signal.addEventListener('abort', onAbort);
    socket.once('connect', () => end('connected'));
    socket.on('error', (error) => end(isRefusal(error) ? 'refused' : 'silent'));
  });
}

/** An abort by RST after the connect is no refusal: only a connect that was refused counts. */
export function isRefusal(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ECONNREFUSED';
}
