/** A stand-in for the incoming webhooks of a chat. It ends with the test. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { Notification } from '../../../src/operator/notify/notification.ts';

/** A path answers with 200, unless `answers` has another status for it. */
export async function aChat() {
  const answers = new Map<string, number | 'never'>();
  const posts: { readonly path: string; readonly body: Notification }[] = [];
  const server = createServer(async (request, response) => {
    const [path = '', body] = [request.url, (await json(request)) as Notification];
    const status = answers.get(path) ?? 200;
    if (status === 200) posts.push({ path, body });
    if (status !== 'never') response.writeHead(status).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const close = () => server.close().closeAllConnections();
  onTestFinished(close);
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  /** What this path has accepted. */
  const got = (path: string) => posts.flatMap((post) => (post.path === path ? post.body : []));
  return { host, url: `http://${host}`, answers, got, close };
}
