/** What a signal does to a daemon that starts or runs. */
import { expect, it } from 'vitest';
import { EndRequest } from '../../src/daemon/end-request.ts';

function aRequest(mayInherit: boolean) {
  const did: string[] = [];
  const die = (signal: string) => did.push(`die of ${signal}`);
  const request = new EndRequest({ mayInherit, asked: () => {}, die });
  return { did, request, start: () => request.started((signal) => did.push(`end for ${signal}`)) };
}

it('a daemon for which groups wait completes its start, and then stops them', () => {
  const { did, request, start } = aRequest(true);
  request.ask('SIGTERM');
  expect(did).toEqual([]);
  start();
  expect(did).toEqual(['end for SIGTERM']);
});

it.each([
  ['no group waits', false, 'SIGTERM'],
  ['the groups wait on for the next one', true, 'SIGUSR2'],
] as const)('a daemon that starts dies at once if %s', (_, mayInherit, signal) => {
  const { did, request } = aRequest(mayInherit);
  request.ask(signal);
  expect(did).toEqual([`die of ${signal}`]);
});

it('a running daemon follows only the first signal', () => {
  const { did, request, start } = aRequest(false);
  start();
  request.ask('SIGUSR2');
  request.ask('SIGTERM');
  expect(did).toEqual(['end for SIGUSR2']);
});
