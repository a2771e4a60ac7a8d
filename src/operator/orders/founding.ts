/**
 * A daemon answers on its socket before it knows its cluster: the first leader has yet to create that, or to send this
 * node the log. A script that has just started the daemon cannot see this moment, so its request waits for it.
 */
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { stateOf } from '../context.ts';

/** Less than the server allows a request. */
const FOUNDING_LIMIT_MS: Millis = 10_000;

type Operations = Record<string, (...parameters: never[]) => Promise<unknown>>;

/** Makes each operation wait. It rejects with NO_QUORUM or NO_CLUSTER if the cluster does not come. */
export function afterFounding<Given extends Operations>(
  runtime: Runtime,
  operations: Given,
): Given {
  const isFounded = (): boolean => stateOf(runtime).clusterId !== null;
  const entries = Object.entries(operations).map(([name, run]) => [
    name,
    async (...parameters: never[]) => {
      if (isFounded() || (await runtime.until(isFounded, FOUNDING_LIMIT_MS)))
        return await run(...parameters);
      const code = runtime.driver.raft.leader === null ? 'NO_QUORUM' : 'NO_CLUSTER';
      throw new HoldfastError(code, { detail: 'the command has changed nothing' });
    },
  ]);
  return Object.fromEntries(entries) as Given;
}
