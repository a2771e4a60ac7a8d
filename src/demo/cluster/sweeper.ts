/** `node sweeper.ts DIRECTORY`: removes a local cluster when standard input closes. See `leftovers.ts`. */
import { text } from 'node:stream/consumers';
import { removeCluster } from './leftovers.ts';

const [directory] = process.argv.slice(2);
if (directory === undefined) throw new Error('usage: sweeper.ts DIRECTORY');
await text(process.stdin);
await removeCluster(directory);
