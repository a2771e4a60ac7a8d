/** What `holdfast demo --keep` tells the user when the cluster is theirs. */
import { EchoSocket } from '../../linux/network/echo-socket.ts';
import { GROUP } from '../cluster/embedded-config.ts';
import type { LocalCluster } from '../cluster/local-cluster.ts';

/** The link to the dashboard, and the file that gives a shell the commands. */
type Entrances = { readonly dashboard: string; readonly environment: string };

export async function welcome(
  cluster: LocalCluster,
  { dashboard, environment }: Entrances,
): Promise<string> {
  const { node: owner } = await cluster.served();
  return `
The cluster stays up.
${owner} serves the group "${GROUP}", and a client writes records to it at ${cluster.config.floating}.

Dashboard (the link works in one browser):
  ${dashboard}

Try these commands in a second terminal:
  . ${environment}
  holdfast status
  kill-node ${owner}          # SIGKILL for its daemon: the group fails over
  holdfast why ${GROUP}
  revive-node ${owner}
  holdfast move ${GROUP}     # a switchover
  curl --unix-socket "$HOLDFAST_SOCKET" http://localhost/v1/status

${pulseNote()}The client reports each outage below. The logs are in ${cluster.directory}.
Ctrl-C stops the cluster and removes its files.

`;
}

/** The daemons have the privileges of this process. */
function pulseNote(): string {
  const socket = EchoSocket.open(4);
  socket?.close();
  if (socket !== null) return '';
  return '`status` will note NO_PULSE, because the nodes cannot ping without root. That is harmless here.\n';
}
