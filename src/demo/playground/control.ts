/** `control.ts SOCKET kill|revive NODE`: the commands `kill-node` and `revive-node` of `holdfast demo --keep`. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';

const [socketPath = '', verb, node = ''] = process.argv.slice(2);
const path = `/${verb}/${encodeURIComponent(node)}`;
const [response]: IncomingMessage[] = await once(
  request({ socketPath, method: 'POST', path }).end(),
  'response',
).catch(() => []);
const answer = response
  ? await text(response)
  : 'the cluster is not running; start a new one with `holdfast demo --keep`';
if (response?.statusCode === 200) {
  console.log(answer);
} else {
  console.error(answer);
  process.exitCode = 1;
}
