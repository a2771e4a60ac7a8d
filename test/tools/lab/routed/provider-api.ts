/**
 * A stand-in for the part of Hetzner Cloud's API that `hcloud floating-ip` uses, with a single Floating IP.
 * Paths below /lab inject faults:
 *
 *   /lab/assign/ID       the address moves to that server, as after a late call
 *   /lab/outage/KIND     each call fails (`refuses`) or gets no answer (`hangs`), until /lab/repair
 *
 * Reference: https://docs.hetzner.cloud, "Floating IPs" and "Actions".
 */
import { execFileSync } from 'node:child_process';
import { createServer, type Server } from 'node:http';
import { json } from 'node:stream/consumers';
import { ownAddress, PROVIDER } from './addresses.ts';

export const API_PORT = 8080;
const DONE = { id: 1, status: 'success', progress: 100 };

/** `route` makes the network deliver the address to that server. */
export function providerApi(address: string, route: (server: number) => void): Server {
  let assigned: number | null = null;
  const outages: { readonly kind: string; readonly end: PromiseWithResolvers<void> }[] = [];
  const assign = (server: number) => {
    route(server);
    assigned = server;
  };

  const inject = (fault = '', argument = '') => {
    if (fault === 'assign') assign(Number(argument));
    if (fault === 'outage') outages.push({ kind: argument, end: Promise.withResolvers() });
    if (fault === 'repair') outages.shift()?.end.resolve();
  };

  return createServer(async (request, response) => {
    const reply = (status: number, body: object) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    const [, kind, id, action] = new URL(request.url ?? '', 'http://api').pathname.split('/');
    if (kind === 'lab') return reply(200, { done: inject(id, action) });
    // The metadata service knows a server by its address, and has no part in an outage of the API.
    if (kind === 'hetzner') return response.end(request.socket.remoteAddress?.split('.')[2]);
    const body = request.method === 'POST' ? await json(request).catch(() => null) : null;
    if (outages[0]?.kind === 'refuses')
      return reply(503, { error: { code: 'unavailable', message: 'the API is down' } });
    // A call that has hung takes effect later, also if its caller is gone by then.
    await outages[0]?.end.promise;
    if (kind === 'servers') return reply(200, { server: { id: Number(id) } });
    if (kind === 'actions') return reply(200, { action: DONE, actions: [DONE] });
    if (body === null)
      return reply(200, { floating_ip: { id: 1, type: 'ipv4', ip: address, server: assigned } });
    assign((body as { server: number }).server);
    return reply(201, { action: DONE });
  });
}

if (import.meta.main) {
  const [address = ''] = process.argv.slice(2);
  const route = (server: number) =>
    execFileSync('ip', ['route', 'replace', address, 'via', ownAddress(server)]);
  providerApi(address, route).listen(API_PORT, PROVIDER, () => console.log('ready'));
}
