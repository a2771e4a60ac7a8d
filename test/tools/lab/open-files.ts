/** Gives a node the many open files of a server that runs other services. */
import { Background } from './background.ts';
import { until } from './kernel/index.ts';
import type { Machine } from './lab.ts';

/** With so many, each stays below the usual limit of 1024 files until there are 100,000 in all. */
const PROCESSES = 100;
const READY = '/run/lab-open-files.ready';

/** Resolves when the files are open. Stop the result to close them. */
export async function holdOpenFiles(node: Machine, count: number): Promise<Background> {
  const holders = new Background(node, 'open-files');
  await node.ok(`rm -f ${READY}`);
  await holders.start(`bash -ec 'for i in $(seq ${Math.ceil(count / PROCESSES)}); do exec {fd}</etc/passwd; done
    trap "kill \\$(jobs -p); exit" TERM
    for i in $(seq ${PROCESSES}); do sleep 86400 & done; : > ${READY}; wait'`);
  await until(
    async () => (await node.exec(`test -e ${READY}`)).status === 0,
    { what: `${node.name} has ${count} open files`, limitMs: 60_000, intervalMs: 100 },
    () => holders.log,
  );
  return holders;
}
