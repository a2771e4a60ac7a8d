/**
 * A directory that never answers, as one of a file server that has gone: a file system in user space whose
 * user says nothing. To be used inside a mount namespace made for it.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { works } from './shell.ts';

const OPTIONS = 'fd=3,rootmode=40000,user_id=0,group_id=0';

export type HungPlace = {
  /** Whoever waits for it is told that there is nothing. */
  readonly end: () => Promise<void>;
};

export async function hungPlace(directory: string): Promise<HungPlace> {
  const mounting = `exec 3<>/dev/fuse; mount -i -t fuse -o ${OPTIONS} gone "$0" && echo hangs; exec sleep 600`;
  const server = spawn('sh', ['-c', mounting, directory], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [output] = await once(server.stdout, 'data');
  if (String(output) !== 'hangs\n') throw new Error(`nothing hangs on ${directory}`);
  return {
    end: async () => {
      server.kill('SIGKILL');
      await once(server, 'exit');
      works('umount', '--lazy', directory);
    },
  };
}
