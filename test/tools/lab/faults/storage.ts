/** Faults of the storage and of the witness. */
import { PORTAL_GROUP } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { Site } from '../loop/site.ts';
import { ALWAYS, type Fault, type Heal } from './fault.ts';
import { cutting } from './network.ts';

const SAN = 0;
/** Half of the time for which an initiator waits. */
const BEARABLE_PAUSE_MS = 65_000;

export const storagePause: Fault = {
  name: 'storage-pause',
  reach: 'cluster',
  weight: 2,
  bearableMs: () => BEARABLE_PAUSE_MS,
  inject: async ({ site }) => site.power.freeze(site.lab.storage),
};

export const storageCut: Fault = {
  name: 'storage-cut',
  reach: 'node',
  weight: 2,
  canStay: true,
  inject: cutting(({ node }) => [{ guest: node.id, network: SAN }]),
};

async function failPaths(site: Site, node: Machine): Promise<Heal | null> {
  if (site.power.isAway(node)) return null;
  site.hasHadIoErrors = true;
  await site.power.whileOn(node, () => site.lab.setPaths(node.id, 'failing'));
  return site.power.inThisBoot(node, () => site.lab.setPaths(node.id, 'working'));
}

export const ioErrors: Fault = {
  name: 'io-errors',
  reach: 'node',
  weight: 2,
  canStay: true,
  leadsTo: ['killing', 'assigned'],
  inject: ({ site, node }) => failPaths(site, node),
};

export const ioErrorsEverywhere: Fault = {
  name: 'io-errors-everywhere',
  reach: 'cluster',
  leadsTo: ['killing'],
  async inject({ site }) {
    const heals = await Promise.all(site.lab.nodes.map((node) => failPaths(site, node)));
    return () => Promise.all(heals.map((heal) => heal?.()));
  },
};

/** A witness on the network hangs. One on a disk loses its LUN. */
export const witnessLoss: Fault = {
  name: 'witness-loss',
  reach: 'cluster',
  weight: 3,
  bearableMs: ALWAYS,
  isBearableOnlyAlone: true,
  fits: ({ nodes }) => nodes === 2,
  async inject({ site }) {
    const { storage, journal } = site.lab;
    const lost = { kind: 'witness-lost', node: storage.id } as const;
    if (site.power.isAway(storage) || journal.lasts(lost)) return null;
    const lun = `lun_${site.groups.length}`;
    const forEachNode = (command: string) =>
      `for l in ${PORTAL_GROUP}/acls/*/${lun}; do ${command}; done`;
    const commands = {
      network: {
        begin: "pkill -STOP -f 'witness[.]js'",
        end: "pkill -CONT -f 'witness[.]js'",
      },
      disk: {
        begin: forEachNode('rm -f $l/lun'),
        end: forEachNode(`[ -e $l/lun ] || ln -s ${PORTAL_GROUP}/lun/${lun} $l/lun`),
      },
    }[site.all.hasDiskWitness ? 'disk' : 'network'];
    await storage.ok(commands.begin);
    journal.begin(lost);
    return site.power.inThisBoot(storage, () => {
      journal.end(lost);
      return storage.ok(commands.end);
    });
  },
};
