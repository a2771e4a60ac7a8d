/** Redis. Its probe reports the loading of the data as progress. */
import { as, type Service } from '../../service/port.ts';
import { randomPassword } from '../../service/setup.ts';
import { repairLog } from './log-repair.ts';
import { probe } from './probe.ts';

/** Redis syncs each write before it answers, so an unfinished command at the end of its log was not acknowledged. */
const DURABLE = [
  '--appendonly',
  'yes',
  '--appendfsync',
  'always',
  '--no-appendfsync-on-rewrite',
  'no',
  '--aof-load-truncated',
  'yes',
];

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
    await repairLog(directory, setup);
  },

  probe,
};
