/** Redis. Its probe reports the loading of the data as progress. */
import { OK } from '../../agent.ts';
import { degraded, refuses, starting } from '../../programs/readiness.ts';
import { as, type Service } from '../../service/port.ts';
import { randomPassword } from '../../service/setup.ts';

const DURABLE = ['--appendonly', 'yes', '--appendfsync', 'always'];
const FULL = 'max number of clients';

export const service: Service = {
  programs: async () => ['redis-server', 'redis-cli'],

  application: ({ directory, run, ips, port }) => ({
    command: [
      ...as('redis', 'redis-server', `${directory}/redis.conf`, '--dir', directory, ...DURABLE),
      ...['--unixsocket', `${run}/socket`, '--port', `${port}`, '--bind', ...ips],
    ],
  }),

  async setUp({ directory, run }, setup) {
    await setup.run('install', '-dm700', '-o', 'redis', run);
    await setup.firstStart(directory, async (draft) => {
      await setup.run('chmod', '700', draft);
      await setup.write(`${draft}/redis.conf`, `requirepass ${randomPassword()}\n`);
    });
    await setup.giveTo('redis:redis', directory);
  },

  async probe({ directory, run, ips: [ip = ''], port }, call) {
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
  },
};
