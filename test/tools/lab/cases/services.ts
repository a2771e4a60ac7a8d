/** The shipped services lose their power under load, on plain disks, on a storage stack and on a volume. */
import { join } from 'node:path';
import { powerLoss } from '../faults/machine.ts';
import { partition } from '../faults/network.ts';
import { daemonKill } from '../faults/process.ts';
import { run } from '../kernel/host.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { localPsql } from '../psql.ts';
import { storageStack } from '../setups/storage-stack.ts';
import { volume } from '../setups/volume.ts';
import { postgresql } from '../workloads/databases.ts';
import { SERVICES } from '../workloads/index.ts';
import type { Workload } from '../workloads/workload.ts';
import { type Case, schedule } from './case.ts';
import { GUESTS, NATIVE } from './sites.ts';
import { said, servedAfter, servedElsewhere, statusWhen } from './steps.ts';

/** Waits until each service has acknowledged this many more writes. */
export async function afterWrites(round: Round, count: number): Promise<void> {
  for (const { name, clients } of round.site.groups) {
    const enough = clients.writes.length + count;
    await round.until(`${name} takes ${count} writes`, () => clients.writes.length >= enough);
  }
}

const underLoad =
  (text: string, writes: number): Case['play'] =>
  async (round) => {
    await afterWrites(round, writes);
    await schedule(text)(round);
  };

/** The storage forgets the last acknowledged writes, while the owner loses its power. */
async function rollBackStorage(round: Round): Promise<void> {
  const { lab } = round.site;
  const [image, copy] = [join(lab.directory, 'disks/lun0'), join(lab.directory, 'disks/copy')];
  const whileStorageStands = async (work: () => Promise<unknown>) => {
    lab.storage.freeze();
    await work().finally(() => lab.storage.thaw());
  };
  await whileStorageStands(() => run(['cp', '--sparse=always', image, copy]));
  await afterWrites(round, 10);
  await whileStorageStands(async () => {
    await round.inject(powerLoss, round.roles().owner);
    await run(['cp', '--sparse=always', copy, image]);
  });
}

const casesOf = (workload: Workload): readonly Case[] => {
  const { name } = workload;
  const site = { ...NATIVE, workloads: [workload] };
  return [
    {
      site,
      name,
      about: `the owner of ${name} loses its power under load`,
      play: underLoad('power-loss owner stays', 20),
    },
    {
      site,
      name: `control-${name}`,
      about: `the clients of ${name} notice writes that the storage has lost`,
      play: rollBackStorage,
      isControlOf: [/^lost-writes: \S+ lost \d+ writes/],
    },
  ];
};

/**
 * Its receipts lie in LUKS behind the bind mount. A second application keeps a copy of all mounts in a namespace of its
 * own.
 */
const postgresqlOnStack: Workload = {
  ...postgresql,
  async define(place) {
    const group = await postgresql.define(place);
    const holder = {
      name: 'holder',
      type: 'application',
      command: ['unshare', '--mount', 'sleep', 'infinity'],
    };
    return { ...group, resources: [...group.resources, holder] };
  },
  admit: (place) => `${postgresql.admit?.(place)}
    install -d -o postgres ${place.directory}/bound/space; sync -f ${place.directory}/bound
    ${localPsql(place.group)} -c "create tablespace vault location '${place.directory}/bound/space'" \\
      -c 'alter table receipts set tablespace vault'`,
};
export const ON_A_STACK: SiteChoice = { setup: storageStack, workloads: [postgresqlOnStack] };
export const ON_A_VOLUME: SiteChoice = { ...GUESTS, setup: volume };

/** The owner kills its application while the mount is suspended. */
async function loseMajorityOnVolume(round: Round): Promise<void> {
  const { owner, other, epoch } = round.roles();
  const generation = async () =>
    (await statusWhen(round, owner, 'answers', () => true)).volumes?.[0]?.generation;
  const before = await generation();
  const hasDriver = (await other.exec('test -d /sys/module/macvlan')).status === 0;
  round.check('a node loads the driver of the virtual MAC before it gets the group', hasDriver);
  const reconnect = await round.inject(partition, owner);
  await said(round, owner, /is killing here$/);
  await reconnect();
  await servedAfter(round, epoch);
  round.check('a lost majority costs the owner no mount', (await generation()) === before);
}

/** The member is expelled, and only a reboot lets it mount again at once. */
async function killDaemonOnVolume(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(daemonKill, owner);
  await servedElsewhere(round, owner, epoch);
  await round.inject(powerLoss, owner);
}

export const SERVICE_CASES: readonly Case[] = [
  ...SERVICES.flatMap(casesOf),
  ...['freeze owner stays', 'power-loss owner stays', 'move standby'].map((text): Case => {
    const [fault] = text.split(' ');
    const about = `${fault} of PostgreSQL on LVM, LUKS and a bind mount`;
    return {
      name: `storage-stack-${fault}`,
      about,
      site: ON_A_STACK,
      play: underLoad(text, 100),
    };
  }),
  {
    name: 'volume-majority-loss',
    about: 'a group on a volume loses its majority',
    site: ON_A_VOLUME,
    play: loseMajorityOnVolume,
  },
  ...['move standby', 'power-loss owner stays'].map((text): Case => {
    const [fault] = text.split(' ');
    return {
      name: `volume-${fault}`,
      about: `${fault} of a group on a volume`,
      site: ON_A_VOLUME,
      play: schedule(text),
    };
  }),
  {
    name: 'volume-daemon-kill',
    about: 'without systemd, the daemon of an owner on a volume is killed',
    site: { ...ON_A_VOLUME, isUnsupervised: true },
    play: killDaemonOnVolume,
  },
];
