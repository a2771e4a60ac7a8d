/** What can happen to an owner, and how it is made good. */
import { setTimeout as pause } from 'node:timers/promises';
import { assertDefined } from '../../src/lib/assert.ts';
import { DAEMON_PATTERN, GUARDIAN_PATTERN } from '../../test/tools/lab/daemon-command.ts';
import type { FailoverLab, Owner } from '../../test/tools/lab/failover-lab.ts';
import type { NetworkNumber } from '../../test/tools/lab/kernel/network.ts';
import { GROUP } from '../../test/tools/lab/lab-config.ts';

export type Fault = {
  readonly name: string;
  readonly about: string;
  /** Another node must serve afterwards; without: the same one goes on. */
  readonly moves: boolean;
  /** The owner stops what it has before another one begins: that is done by hand as well. */
  readonly orderly?: true;
  /** A failover fails the run. */
  readonly keepsEpoch?: true;
  /** A missing answer fails the run. */
  readonly unnoticed?: true;
  inject(all: FailoverLab, owner: Owner): Promise<void>;
  /** While the new owner serves: what the old one does now must not be heard. */
  aftermath?(all: FailoverLab, owner: Owner): Promise<void>;
  repair(all: FailoverLab, owner: Owner): Promise<void>;
};

const interconnects = (guest: number): { guest: number; network: NetworkNumber }[] => [
  { guest, network: 1 },
  { guest, network: 2 },
];
const nothing = async (): Promise<void> => {};
const standbyOf = (owner: number): number => (owner === 1 ? 2 : 1);
/** A false failover has this long to show. */
const watch = (): Promise<void> => pause(2_000);
const DROP_ICMP = 'chain in { type filter hook input priority 0; ip protocol icmp drop; }';

export const FAULTS: readonly Fault[] = [
  {
    name: 'power-loss',
    about: 'the owner loses its power',
    moves: true,
    inject: (all, { id }) => all.lab.guest(id).powerOff(),
    repair: (all, { id }) => all.cluster.bootAgain(id),
  },
  {
    name: 'daemon-kill',
    about: 'kill -9 of the daemon of the owner',
    moves: true,
    inject: (all, { id }) => all.cluster.node(id).daemon.signal('KILL'),
    repair: (all, { id }) => all.cluster.node(id).start(),
  },
  {
    name: 'freeze',
    about: 'the owner stands still, and goes on while another serves',
    moves: true,
    inject: async (all, { id }) => all.lab.guest(id).freeze(),
    aftermath: async (all, { id }) => all.lab.guest(id).thaw(),
    repair: nothing,
  },
  {
    name: 'isolate',
    about: 'all interconnects of the owner are cut, its disk and its clients are not',
    moves: true,
    inject: (all, { id }) => all.lab.cut(...interconnects(id)),
    repair: (all) => all.lab.restoreAll(),
  },
  {
    name: 'application-kill',
    about: 'the application dies and is started again in place',
    moves: false,
    inject: async (all, { id }) => void (await all.lab.guest(id).exec('pkill -KILL -x answerer')),
    repair: nothing,
  },
  {
    name: 'move',
    about: 'an operator moves the group',
    moves: true,
    orderly: true,
    inject: async (all, { id }) => {
      const path = `/v1/groups/${GROUP}/move`;
      const body = `-X POST -H 'content-type: application/json' -d '{"to":null}'`;
      const socket = '/run/holdfast/holdfast.sock';
      const url = `http://localhost${path}`;
      await all.lab.guest(id).ok(`curl -s -f -m 5 --unix-socket ${socket} ${body} ${url}`);
    },
    repair: nothing,
  },
  {
    name: 'interconnect-cut',
    about: 'one interconnect of the owner is cut: nobody should notice',
    moves: false,
    inject: (all, { id }) => all.lab.cut({ guest: id, network: 1 }),
    repair: (all) => all.lab.restoreAll(),
  },
  {
    name: 'pause',
    about: 'daemon and guardian of the owner stand still for 3 s: no answer may be missing',
    moves: false,
    keepsEpoch: true,
    unnoticed: true,
    inject: async (all, { id }) => {
      // Each node sees only its own processes.
      const guest = all.lab.guest(id);
      const found = await guest.ok(
        `pgrep -of '${DAEMON_PATTERN}' && pgrep -of '${GUARDIAN_PATTERN}'`,
      );
      const pids = found.replaceAll('\n', ' ');
      await guest.ok(`kill -STOP ${pids} && sleep 3 && kill -CONT ${pids}`);
    },
    aftermath: watch,
    repair: nothing,
  },
  {
    name: 'no-icmp',
    about: 'a firewall on the owner begins to drop ICMP: the group must stay',
    moves: false,
    keepsEpoch: true,
    inject: async (all, { id }) =>
      void (await all.lab.guest(id).ok(`nft 'table inet wall { ${DROP_ICMP}; }'`)),
    aftermath: watch,
    repair: async (all, { id }) => void (await all.lab.guest(id).ok('nft delete table inet wall')),
  },
  {
    name: 'standby-loss',
    about: 'a node that owns nothing loses its power: the group must stay',
    moves: false,
    keepsEpoch: true,
    inject: (all, { id }) => all.lab.guest(standbyOf(id)).powerOff(),
    aftermath: watch,
    repair: (all, { id }) => all.cluster.bootAgain(standbyOf(id)),
  },
  {
    name: 'hang',
    about: 'the daemon of the owner stands still beyond its lease, and its kernel answers',
    moves: true,
    inject: (all, { id }) => all.cluster.node(id).daemon.signal('STOP'),
    repair: (all, { id }) => all.cluster.node(id).daemon.signal('CONT'),
  },
];

export function faultNamed(name: string): Fault {
  return assertDefined(
    FAULTS.find((fault) => fault.name === name),
    `the fault ${name}`,
  );
}
