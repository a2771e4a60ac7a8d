/**
 * Counts the interruptions of a group without a clock. A busy host delays an answer, but loses none.
 * A blocked address drops packets, and the kernel announces each freeze of the application.
 */
import { createInterface } from 'node:readline';
import { Background } from '../background.ts';
import type { Round } from '../loop/round.ts';
import { viewWhen } from './steps.ts';

export type Interruptions = {
  /** One ping leaves every 50 ms. */
  readonly lostPings: number;
  /** How often the application was frozen, thawed or ended. */
  readonly cgroupEvents: number;
  /** 1 if a connection of a client has ended. */
  readonly brokenConnections: number;
};

/** Resolves when the watch has begun. The result counts from then on, until `stop`. */
export async function watchInterruptions(round: Round) {
  const { site, group } = round;
  const { owner } = round.roles();
  const isApplication = ({ command }: { command: string }) =>
    new RegExp(group.program ?? '').test(command);
  const { processes } = await viewWhen(round, owner, 'runs the application', (view) =>
    view.processes.some(isApplication),
  );
  const file = `/sys/fs/cgroup${processes.find(isApplication)?.cgroup}/cgroup.events`;
  const events = new Background(owner, `cgroup-events-${Date.now()}`);
  await events.start(`node -e 'fs.watch("${file}", console.log); console.log("begun")'`);
  await round.until(`${file} is watched`, () => events.log.startsWith('begun'));

  const echoes = new Set<number>();
  const ping = site.lab.client.spawn(['busybox', 'ping', '-i', '0.05', group.address]);
  createInterface({ input: ping.stdout }).on('line', (line) => {
    const sequence = /seq=(\d+)/.exec(line)?.[1];
    if (sequence !== undefined) echoes.add(Number(sequence));
  });
  const nextEcho = () => {
    const { size } = echoes;
    return round.until('the address answers a ping', () => echoes.size > size);
  };
  await nextEcho();
  const isStillOpen = await group.clients.holdConnection();

  return {
    async count(): Promise<Interruptions> {
      round.check(`the watch of ${file} still runs`, await events.isRunning());
      await nextEcho();
      return {
        brokenConnections: (await isStillOpen()) ? 0 : 1,
        lostPings: Math.max(...echoes) - Math.min(...echoes) + 1 - echoes.size,
        cgroupEvents: events.log.split('change').length - 1,
      };
    },
    async stop(): Promise<void> {
      ping.kill();
      await events.kill();
    },
  };
}
