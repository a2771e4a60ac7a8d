/** `control.ts SOCKET kill|revive NODE`: the commands `kill-node` and `revive-node` of `npm start`. */
import { ask } from '../../operator/server/unix-client.ts';

const [socket = '', verb, node = ''] = process.argv.slice(2);
const { status, text } = await ask(socket, 'POST', `/${verb}/${encodeURIComponent(node)}`).catch(
  () => ({ status: 0, text: 'the cluster is not running; start a new one with `npm start`' }),
);
if (status === 200) {
  console.log(text);
} else {
  console.error(text);
  process.exitCode = 1;
}
