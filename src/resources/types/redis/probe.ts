/** Asks whether Redis answers. */

import { OK } from '../../agent.ts';
import { degraded, refuses, starting } from '../../programs/readiness.ts';
import { as, type Service } from '../../service/port.ts';

const FULL = 'max number of clients';

export const probe: Service['probe'] = async ({ directory, run, ips: [ip = ''], port }, call) => {
  const lines = await call(as('redis', 'grep', '^requirepass ', `${directory}/redis.conf`));
  const password = /requirepass +(["']?)(.*)\1$/.exec(lines.stdout)?.[2];
  const ask = async (...words: string[]) => {
    const { stdout, stderr } = await call(
      ['redis-cli', ...words],
      password ? { REDISCLI_AUTH: password } : {},
    );
    return stdout + stderr;
  };
  const state = await ask('-s', `${run}/socket`, 'info', 'persistence');
  const [loaded] = /loading_loaded_perc:\S+/.exec(state) ?? [];
  if (loaded !== undefined) return starting(loaded);
  if (state.includes('aof_last_write_status:err')) return degraded('Redis cannot write its log');
  if (state.includes('BUSY')) return starting('a script blocks Redis');
  if (state.includes('loading:0')) return OK;
  // Only a client on TCP can read this refusal. It shows that the one loop of Redis runs.
  const isFull = (await ask('-h', ip, '-p', `${port}`, 'ping')).includes(FULL);
  return isFull ? degraded(FULL) : refuses(state);
};
