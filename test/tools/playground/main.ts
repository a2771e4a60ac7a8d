/** `npm start`: a local cluster to play with. It needs only Node, and runs until Ctrl-C removes it. */
import { messageOf } from '../../../src/lib/error.ts';
import { EchoSocket } from '../../../src/linux/network/echo-socket.ts';
import { GROUP } from '../demo/embedded-config.ts';
import { Playground } from './playground.ts';
import { offerCommands } from './shell.ts';

if (process.argv.length > 2) {
  console.error('usage: npm start\nIt takes no arguments, and runs a local cluster until Ctrl-C.');
  process.exit(2);
}

// After the terminal has closed, a failed write must not end the process before the cleanup.
process.stdout.on('error', () => {});

/** The daemons have the privileges of this process. */
function pulseNote(): string {
  const socket = process.platform === 'linux' ? EchoSocket.open(4) : null;
  socket?.close();
  if (socket !== null) return '';
  return '`status` will note NO_PULSE, because the nodes cannot ping without root. That is harmless here.\n';
}

const say = (line: string) => console.log(`${new Date().toTimeString().slice(0, 8)}  ${line}`);
const playground = await Playground.create(say);

try {
  console.log('Starting three nodes on loopback, with an emulated shared disk and floating IP…');
  const link = await playground.start();
  const environment = await offerCommands(playground);
  const { node: owner } = await playground.cluster.served();
  console.log(`
${owner} serves the group "${GROUP}", and a client writes records to it at ${playground.cluster.config.floating}.

Dashboard (the link works in one browser):
  ${link}

Try these commands in a second terminal:
  . ${environment}
  holdfast status
  kill-node ${owner}          # SIGKILL for its daemon: the group fails over
  holdfast why ${GROUP}
  revive-node ${owner}
  holdfast move ${GROUP}     # a switchover
  curl --unix-socket "$HOLDFAST_SOCKET" http://localhost/v1/status

${pulseNote()}The client reports each outage below. The logs are in ${playground.cluster.directory}.
Ctrl-C stops the cluster and removes its files.
`);
} catch (error) {
  console.error(`The cluster did not start: ${messageOf(error)}`);
  await playground.cluster.remove();
  process.exit(1);
}
