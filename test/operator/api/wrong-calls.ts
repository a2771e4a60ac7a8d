/** A test for the compiler, which fails if it accepts one of these calls. They never run. */
import type { Client } from '../../../src/operator/api/client.ts';

export function wrongCalls(client: Client): readonly unknown[] {
  return [
    // @ts-expect-error There is no such operation.
    client.call('mvoe', { group: 'web' }),
    // @ts-expect-error The name for the path is missing.
    client.call('move', { to: 'node1' }),
    // @ts-expect-error A field of the body is misspelt.
    client.call('move', { group: 'web', node: 'node1' }),
    // @ts-expect-error A required field of the body is missing.
    client.call('setRole', { node: 'node1' }),
    // @ts-expect-error The query takes a number.
    client.call('history', { limit: 'all' }),
    // @ts-expect-error This operation takes nothing.
    client.call('disks', { node: 'node1' }),
  ];
}
