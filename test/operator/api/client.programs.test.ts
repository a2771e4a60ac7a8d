/** The HTTP request that the client makes of an operation. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { Client } from '../../../src/operator/api/client.ts';
import type { MoveAnswer } from '../../../src/operator/api/operator.ts';
import { scratch } from '../../tools/scratch.ts';

/** Its server answers each request with the method, the URL and the body. */
async function aClient(): Promise<Client> {
  const socketPath = join(scratch('holdfast-client-'), 'socket');
  const server = createServer(async (request, response) => {
    response.end(JSON.stringify({ data: [request.method, request.url, await text(request)] }));
  });
  await once(server.listen(socketPath), 'listening');
  onTestFinished(() => server[Symbol.asyncDispose]());
  return new Client(socketPath);
}

it('an order has its name in the path, and the rest in the body', async () => {
  const client = await aClient();
  const { data } = await client.call('move', { group: 'a/b $&', to: null });
  expect(data).toEqual(['POST', '/v1/groups/a%2Fb%20%24%26/move', '{"to":null}']);
  expectTypeOf(data).toEqualTypeOf<MoveAnswer>();
});

it('a question has a query, without the fields that are undefined', async () => {
  const client = await aClient();
  const some = await client.call('history', { limit: 5, group: 'a&b', node: undefined });
  expect(some.data).toEqual(['GET', '/v1/history?limit=5&group=a%26b', '']);
  expect((await client.call('status', {})).data).toEqual(['GET', '/v1/status', '']);
});
