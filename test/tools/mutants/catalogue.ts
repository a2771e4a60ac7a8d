/**
 * All mutants, by the part of the system that they break, each part with the tests that may be asked
 * beside the designated ones.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { ADOPTION } from './adoption.ts';
import { APPLICATIONS } from './applications.ts';
import { CONTROLS } from './controls.ts';
import { EXTENSION } from './extension.ts';
import { LAB_ONLY } from './lab-only.ts';
import { LAPSES } from './lapses.ts';
import { MANY_GROUPS } from './many-groups.ts';
import { type Mutant, mutated } from './mutant.ts';
import { NODE_LEASE } from './node-lease.ts';
import { NVME } from './nvme.ts';
import { PATIENCE } from './patience.ts';
import { COUNTING } from './pulse/counting.ts';
import { PROMISES } from './pulse/promises.ts';
import { TAKEOVER } from './pulse/takeover.ts';
import { RAFT } from './raft/index.ts';
import { READINESS } from './readiness.ts';
import { REBOOT } from './reboot.ts';
import { REPAIR } from './repair.ts';
import { RESTART } from './restart.ts';
import { SLOW_STORAGE } from './slow-storage.ts';
import { STORAGE_LAYERS } from './storage-layers.ts';
import { SYSTEM } from './system/index.ts';
import { editsOf } from './system/system-mutant.ts';
import { VOLUME_PLAN } from './volume-plan.ts';
import { WAITING } from './waiting.ts';
import { WITNESS_LINK } from './witness-link.ts';

export type Area = {
  readonly name: string;
  readonly mutants: readonly Mutant[];
  /** Folders of tests that may catch such a mutant; one that does not exist is passed over. */
  readonly wider: readonly string[];
};

export const AREAS: readonly Area[] = [
  {
    name: 'raft',
    mutants: RAFT,
    wider: ['test/raft', 'test/tools/spec', 'test/tools/golden/raft'],
  },
  {
    name: 'volume-plan',
    mutants: VOLUME_PLAN,
    wider: ['test/volume', 'test/cluster', 'test/planner'],
  },
  { name: 'slow-storage', mutants: SLOW_STORAGE, wider: ['test/fencing/devices'] },
  { name: 'nvme', mutants: NVME, wider: ['test/fencing/devices'] },
  { name: 'storage-layers', mutants: STORAGE_LAYERS, wider: ['test/resources/stack'] },
  {
    name: 'reboot',
    mutants: REBOOT,
    wider: ['test/operator/view'],
  },
  { name: 'node-lease', mutants: NODE_LEASE, wider: ['test/lease', 'test/daemon/owner'] },
  {
    name: 'pulse',
    mutants: [...COUNTING, ...PROMISES, ...TAKEOVER],
    wider: ['test/detector', 'test/daemon'],
  },
  { name: 'extension', mutants: EXTENSION, wider: ['test/lease', 'test/daemon/owner'] },
  {
    name: 'patience',
    mutants: PATIENCE,
    wider: ['test/daemon', 'test/resources', 'test/tools/golden/failover'],
  },
  { name: 'adoption', mutants: ADOPTION, wider: ['test/daemon/owner', 'test/daemon/adapters'] },
  { name: 'applications', mutants: APPLICATIONS, wider: ['test/daemon/adapters'] },
  { name: 'waiting', mutants: WAITING, wider: ['test/linux'] },
  { name: 'witness-link', mutants: WITNESS_LINK, wider: ['test/daemon/consensus'] },
  { name: 'readiness', mutants: READINESS, wider: ['test/resources', 'test/daemon'] },
  {
    name: 'restart',
    mutants: RESTART,
    wider: ['test/planner', 'test/daemon', 'test/lease/guardian'],
  },
  { name: 'lapses', mutants: LAPSES, wider: ['test/daemon', 'test/planner'] },
  { name: 'repair', mutants: REPAIR, wider: ['test/daemon', 'test/tools/golden/failover'] },
  { name: 'many-groups', mutants: MANY_GROUPS, wider: ['test/daemon', 'test/lease/guardian'] },
];

/** The changed text of each file that a mutant edits, by absolute path. Throws if it does not fit. */
export function mutatedFiles(name: string): ReadonlyMap<string, string> {
  const all = [
    ...AREAS.flatMap(({ mutants }) => mutants),
    ...CONTROLS,
    ...LAB_ONLY,
    ...SYSTEM.flatMap(editsOf),
  ];
  const files = new Map<string, string>();
  for (const edit of all.filter((one) => one.name === name)) {
    const path = fileURLToPath(new URL(`../../../${edit.file}`, import.meta.url));
    const mutation = mutated(files.get(path) ?? readFileSync(path, 'utf8'), edit);
    if (mutation.kind === 'misfit') throw new Error(mutation.why);
    files.set(path, mutation.text);
  }
  if (files.size === 0) throw new Error(`no mutant is called ${name}`);
  return files;
}
