/** Serves the dashboard from this process, as `holdfast dashboard` does. */

import { LinkEntrance } from '../../dashboard/entrance.ts';
import { Dashboard } from '../../dashboard/server.ts';
import { Client, operatorName } from '../../operator/api/client.ts';

/** Listens on a free port of 127.0.0.1. The link works in one browser. */
export async function serveDashboard(socketPath: string) {
  const entrance = new LinkEntrance(operatorName(), 'define');
  const dashboard = new Dashboard({
    connect: (author) => new Client(socketPath, author?.reason, author?.name),
    entrance,
    port: 0,
    log: console.error,
  });
  const link = `http://127.0.0.1:${await dashboard.start()}/?token=${entrance.token}`;
  return { link, stop: () => dashboard.stop() };
}
