/** What the two stages in a laboratory share: machines that lose power or freeze, and a real SCSI target. */

import type { Stage } from '../../../src/demo/stage.ts';
import type { FailoverLab } from '../lab/failover-lab.ts';
import { type GuestView, observe, violations } from '../lab/recording/observer.ts';
import { staleWrite } from '../lab/stale-write.ts';
import { lastLook, until } from '../until.ts';

export type LabStage = Stage & { down(): Promise<void> };

const LIMIT_MS = 90_000;

/** `node2` is guest 2. */
const guestId = (node: string): number => Number(node.replace('node', ''));

function whyNotReleased(view: GuestView | undefined): string | null {
  if (view?.state !== 'answers') return 'does not answer';
  const { floating, mounts } = view;
  const held = [...floating, ...mounts.filter(({ lun }) => lun !== null).map(({ path }) => path)];
  return held.length === 0 ? null : `still has ${held.join(' and ')}`;
}

export function labStage(all: FailoverLab): Omit<LabStage, 'mode' | 'groupText' | 'clients'> {
  const { lab, cluster } = all;
  const guest = (node: string) => lab.guest(guestId(node));
  return {
    crash: {
      name: 'power-loss',
      describe: (node) => `The power of ${node} is cut.`,
      inject: (node) => guest(node).powerOff(),
      describeEnd: (node) => `${node} boots again.`,
      async end(node) {
        await cluster.bootAgain(guestId(node));
        await all.whole();
        await cluster.settled();
      },
    },
    hang: {
      name: 'freeze',
      describe: (node) => `${node} freezes while clients write, like a paused virtual machine.`,
      inject: async (node) => guest(node).freeze(),
      describeEnd: (node) => `${node} resumes, and tries to write to the disk.`,
      async end(node) {
        guest(node).thaw();
      },
    },
    served: ({ not, after = 0 } = {}) =>
      all
        .served(not === undefined ? { after } : { not: guestId(not), after })
        .then(({ node, epoch }) => ({ node, epoch })),
    timelines: async () => await all.timelines((await all.served()).id),

    async move(owner) {
      const path = `/v1/groups/${all.groupName}/move`;
      // The move is refused until the leader knows that another node is eligible.
      await until(() => all.ask(guestId(owner), path, { to: null }), {
        what: 'the move is accepted',
        limitMs: LIMIT_MS,
        intervalMs: 250,
      });
    },

    async writeOfOldOwner(node) {
      const { verdict, output } = await staleWrite(guest(node));
      if (verdict === 'reservation-conflict')
        return { ok: true, message: `the disk refuses the write of ${node}: RESERVATION CONFLICT` };
      return { ok: false, message: `no reservation conflict for ${node}: ${verdict}, ${output}` };
    },

    async released(node) {
      const look = async () => {
        const { guests } = await observe(lab, 1, LIMIT_MS);
        return whyNotReleased(guests.find((view) => view.guest === guestId(node)));
      };
      const bound = { limitMs: LIMIT_MS, intervalMs: 250 };
      const why = await lastLook(look, (found) => found === null, bound);
      if (why === null)
        return { ok: true, message: `${node} has given up the floating IP and the mount` };
      return { ok: false, message: `${node} ${why}\n${cluster.logTail(guestId(node))}` };
    },

    async oneOwner() {
      const found = violations(await observe(lab, 1, LIMIT_MS));
      const message =
        found.join('; ') || 'only one node can write, and only one has the floating IP';
      return { ok: found.length === 0, message };
    },

    down: () => lab.down(),
  };
}
