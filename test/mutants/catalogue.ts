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
    wider: ['test/raft', 'test/spec', 'test/golden/raft'],
  },
  {
    name: 'volume-plan',
    mutants: VOLUME_PLAN,
    wider: ['test/volume', 'test/cluster', 'test/failover'],
  },
  { name: 'slow-storage', mutants: SLOW_STORAGE, wider: ['test/fencing/devices'] },
  { name: 'storage-layers', mutants: STORAGE_LAYERS, wider: ['test/resources/stack'] },
  {
    name: 'reboot',
    mutants: REBOOT,
    wider: ['test/node/operator'],
  },
  { name: 'node-lease', mutants: NODE_LEASE, wider: ['test/lease', 'test/node/owner'] },
  {
    name: 'pulse',
    mutants: [...COUNTING, ...PROMISES, ...TAKEOVER],
    wider: ['test/failure-detection', 'test/node'],
  },
  { name: 'extension', mutants: EXTENSION, wider: ['test/lease', 'test/node/owner'] },
  {
    name: 'patience',
    mutants: PATIENCE,
    wider: ['test/node', 'test/resources', 'test/golden/failover'],
  },
  { name: 'adoption', mutants: ADOPTION, wider: ['test/node/owner', 'test/node/adapters'] },
  { name: 'applications', mutants: APPLICATIONS, wider: ['test/node/adapters'] },
  { name: 'waiting', mutants: WAITING, wider: ['test/system'] },
  { name: 'witness-link', mutants: WITNESS_LINK, wider: ['test/node/consensus'] },
  { name: 'readiness', mutants: READINESS, wider: ['test/resources', 'test/node'] },
  { name: 'restart', mutants: RESTART, wider: ['test/failover', 'test/node', 'test/guardian'] },
  { name: 'lapses', mutants: LAPSES, wider: ['test/node', 'test/failover'] },
  { name: 'repair', mutants: REPAIR, wider: ['test/node', 'test/golden/failover'] },
  { name: 'many-groups', mutants: MANY_GROUPS, wider: ['test/node', 'test/guardian'] },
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
    const path = fileURLToPath(new URL(`../../${edit.file}`, import.meta.url));
    const mutation = mutated(files.get(path) ?? readFileSync(path, 'utf8'), edit);
    if (mutation.kind === 'misfit') throw new Error(mutation.why);
    files.set(path, mutation.text);
  }
  if (files.size === 0) throw new Error(`no mutant is called ${name}`);
  return files;
}
