/**
 * A program: the part of a daemon that knows PostgreSQL. It has the real agent and the real leg, and takes each step
 * from its parent (`machine.ts`).
 */
import type { ResourceDefinition } from '../../../../src/cluster/definition.ts';
import type { DataRecord } from '../../../../src/cluster/service-data.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { HoldfastError, messageOf } from '../../../../src/lib/error.ts';
import { monotonicClock as clock } from '../../../../src/linux/clock.ts';
import type { Following } from '../../../../src/replica/port.ts';
import { manifest } from '../../../../src/resources/services/postgresql/manifest.ts';
import { service } from '../../../../src/resources/services/postgresql/program.ts';
import { readRemarks } from '../../../../src/resources/services/remarks.ts';
import { ServiceAgent } from '../../../../src/resources/services/service-agent.ts';
import { contextOf, resource } from '../../../resources/support/definitions.ts';
import { MemoryDataRecords } from '../../../resources/support/memory-data-records.ts';
import { DATA, FLOATING, GROUP, HOSTS, LEG, type NodeName, RESOURCE } from './places.ts';

export type DaemonOptions = {
  readonly node: NodeName;
  readonly logDirectory: string;
  readonly parameters: ResourceDefinition['parameters'];
};

const { node, logDirectory, parameters }: DaemonOptions = JSON.parse(process.argv[2] ?? '');
const definition = resource(
  'postgresql',
  manifest.schema.parse({ directory: DATA, ...parameters }) as ResourceDefinition['parameters'],
  { ...manifest.timeouts, name: RESOURCE, needs: ['address'] },
);
const storage = resource('replicated', { directory: LEG, nodes: Object.keys(HOSTS) });
const address = resource('floating-ip', { address: `${FLOATING}/32` }, { name: 'address' });
const records = new MemoryDataRecords();
const resources = [storage, address, definition];
const context = contextOf({
  group: GROUP,
  clusterId: 'test',
  node,
  resources,
  dataRecords: records,
});
const agent = new ServiceAgent({ clock, logDirectory }, service);
let takes = 0;
let loggedPairing: number | null = null;
const port = assertDefined(
  agent.openReplica,
  'a service with legs',
)({
  name: { group: GROUP, resource: storage.name },
  place: context,
  subject: () => ({ definition, context, ownHosts: [HOSTS[node]] }),
  take: async () => {
    takes += 1;
  },
  isPaired: async (pairing) => pairing === loggedPairing,
  updateStandby: async () => null,
  mayFailOver: () => false,
});
let work = new AbortController();

type Verb = 'preflight' | 'start' | 'monitor' | 'reload' | 'flush' | 'stop' | 'checkNextStart';

const calls = {
  act: (verb: Verb) => agent[verb](definition, context),
  note: () => agent.note(definition, context),
  adopt: (note: unknown) => agent.adopt(definition, context, note),
  /** How often a start has gone alone. */
  takes: () => takes,
  /** The log says that both legs are current through this pairing. */
  logPairing(pairing: number | null) {
    loggedPairing = pairing;
  },
  remarks: () => readRemarks(GROUP, RESOURCE),
  restartFinding: () => records.unsafeRestart,
  record() {
    const expected = records.expected(RESOURCE);
    return expected.kind === 'recorded' ? expected.record : null;
  },
  /** Null: as after `holdfast data accept`. */
  async setRecord(record: DataRecord | null) {
    records.accept(RESOURCE);
    if (record !== null) await records.commit(RESOURCE, record, context.signal);
  },

  async look() {
    await port.refresh();
    return port.look();
  },
  readLeg: port.readLeg.bind(port),
  writeLabel: port.writeLabel.bind(port),
  writeGeneration: port.writeGeneration.bind(port),
  open: (password: string, mayCopy = true) => port.open(password, work.signal, async () => mayCopy),
  require: port.require.bind(port),
  confirm: () => port.confirm(work.signal),
  release: port.release.bind(port),
  tend: port.tend.bind(port),
  gather: port.gather.bind(port),
  follow: (following: Omit<Following, 'progress'>) =>
    port.follow({ ...following, progress: () => {} }, work.signal),
  accept: port.accept.bind(port),
  stopStandby: port.stop.bind(port),
  /** As the end of a pairing does. */
  interrupt() {
    work.abort(new HoldfastError('MIRROR_CHANGED', { detail: 'the pairing has ended' }));
    work = new AbortController();
  },
};

export type Calls = typeof calls;
export type Request = { readonly id: number; readonly name: keyof Calls; readonly argv: unknown[] };
export type Reply = { readonly id: number; readonly value?: unknown; readonly error?: string };

process.on('disconnect', () => process.exit());
process.on('message', ({ id, name, argv }: Request) => {
  const reply = (result: Omit<Reply, 'id'>) => process.send?.({ id, ...result });
  Promise.try(calls[name] as (...argv: unknown[]) => unknown, ...argv).then(
    (value) => reply({ value }),
    (error: unknown) => reply({ error: messageOf(error) }),
  );
});
