import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createOperatorServer } from '../../../src/operator/server/server.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { FakeDaemon } from './fake-daemon.ts';
import { ask, sendBytes } from './unix-client.ts';

const directory = suiteScratch('holdfast-garbage-');
const socketPath = join(directory, 'holdfast.sock');
const daemon = new FakeDaemon();

const server = createOperatorServer({ daemon, socketPath });

beforeAll(() => server.start());
afterAll(() => server.stop());

describe('garbage on the socket', () => {
  it('in a body is refused with 400 and asks nothing of the daemon', async () => {
    const paths = fc.constantFrom('/v1/groups/ledger/move', '/v1/members/node1/role', '/v1/mode');
    const body = fc.oneof(
      fc.string({ unit: 'binary', minLength: 1 }),
      fc.json().filter((text) => text !== '{}'),
    );
    await fc.assert(
      fc.property(paths, body, async (path, text) => {
        const { status, json } = await ask(socketPath, 'POST', path, { body: text });
        expect(status).toBe(400);
        expect(json['code']).toBe('BAD_REQUEST');
      }),
      { numRuns: 200 },
    );
    expect(daemon.asked).toEqual([]);
  });

  it('in place of HTTP ends that connection and no other', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 200 }), async (bytes) => {
        await sendBytes(socketPath, Buffer.concat([Buffer.from(bytes), Buffer.from('\r\n\r\n')]));
      }),
      { numRuns: 50 },
    );
    expect(daemon.asked).toEqual([]);
    expect((await ask(socketPath, 'GET', '/v1/status')).status).toBe(200);
  });
});
