import { freeEndpoint } from '../../../src/demo/cluster/loopback.ts';

/** `count` endpoints `host:port` on loopback that no other test uses. */
export function freeEndpoints(count: number): readonly string[] {
  return Array.from({ length: count }, freeEndpoint);
}
