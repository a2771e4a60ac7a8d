/** Finds a member whose daemon may still run, for the commands that need it stopped. */
import type { Member } from '../../cluster/definition.ts';
import type { NodeId } from '../../lib/ids.ts';
import { parseAddress } from '../../mesh/address.ts';
import { probeTcp } from '../../mesh/libp2p/tcp-probe.ts';

export type RunningNode = { readonly node: NodeId; readonly address: string };

/** Null: no address of these members accepts a connection. */
export async function findRunning(members: readonly Member[]): Promise<RunningNode | null> {
  const probes = members.flatMap(({ node, addresses }) =>
    Object.values(addresses).map(async (address) => {
      const found = await probeTcp(parseAddress(address), { timeoutMs: 2_000 });
      return found === 'connected' ? { node, address } : null;
    }),
  );
  return (await Promise.all(probes)).find((running) => running !== null) ?? null;
}
