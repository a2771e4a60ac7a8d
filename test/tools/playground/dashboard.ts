/** Serves the dashboard from this process, as `holdfast dashboard` does. */
import { Client, operatorName } from '../../../src/operator/cli/client.ts';
import { LinkEntrance } from '../../../src/operator/dashboard/entrance.ts';
import { Dashboard } from '../../../src/operator/dashboard/server.ts';

/** Listens on a free port of 127.0.0.1. The link works in one browser. */
export async function serveDashboard(socketPath: string) {
  const entrance = new LinkEntrance(operatorName(), 'define');
  const dashboard = new Dashboard({
    connect: (author) => new Client(socketPath, author?.reason, author?.name),
    entrance,
    port: 0,
    dataDirectory: null,
    log: console.error,
  });
  const link = `http://127.0.0.1:${await dashboard.start()}/?token=${entrance.token}`;
  return { link, stop: () => dashboard.stop() };
}
