/** Two machines, and the steps of src/replica/README.md in their order. A test may leave one out, as its control. */
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import type { Generation } from '../../../../src/cluster/mirror-generation.ts';
import type { DataRecord } from '../../../../src/cluster/service-data.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { cgroupBase } from '../../../../src/linux/process/cgroup.ts';
import type { Invitation } from '../../../../src/replica/exchange.ts';
import type { Sample } from '../../../../src/replica/port.ts';
import { scratch } from '../../scratch.ts';
import { until } from '../../until.ts';
import { type Build, Machine } from './machine.ts';
import { HOSTS, type NodeName } from './places.ts';

export const WELL = { status: 0, code: null, detail: '' };
const LINEAGE = 'first';
const SLOWLY = { limitMs: 60_000, intervalMs: 50 };
const LOG_LINES = 25;

type Options = {
  /** Lines for postgresql.conf. `$shared` in them is a directory of both machines, which has `archive/`. */
  readonly settings?: string;
  /** Shell text that changes the data before their first start. */
  readonly prepare?: string;
  readonly diskSize?: string;
};

/** The rules of initdb admit no other machine, which the monitor would report. */
const ADMIT = 'echo host shop shop all scram-sha-256 >> $data/pg_hba.conf';
/** The first data, as a user brings them. */
const BRING = `initdb -N --locale=C --wal-segsize=1 --auth-local=peer --auth-host=scram-sha-256 $data
echo "$1" >> $data/postgresql.conf`;

/** The first machine serves the table `ledger` alone. With `settings` or `prepare`, a user has brought the data. */
export async function alone(build: Build, options: Options = {}): Promise<Pair> {
  const { settings, prepare, diskSize = '2g' } = options;
  const shared = scratch('holdfast-replica-');
  const base = `${assertDefined(await cgroupBase(), 'cgroups')}/${basename(shared)}`;
  mkdirSync(`${shared}/archive`);
  for (const path of [shared, `${shared}/archive`]) chmodSync(path, 0o777);
  const create = async (node: NodeName) => {
    const cgroup = `${base}-${node}`;
    const machine = await Machine.create({ node, build, shared, cgroup, diskSize });
    let log = '';
    onTestFinished(async () => {
      await machine.remove();
      log = machine.log.split('\n').slice(-LOG_LINES).join('\n');
    });
    onTestFailed(() => console.error(`The log of ${node}:\n${log}`));
    machine.startDaemon();
    return machine;
  };
  const [first, second] = await Promise.all([create('node1'), create('node2')]);
  await first.asRoot(`ip link add wire type veth peer name wire netns ${second.pid}`);
  for (const machine of [first, second]) {
    const { node, daemon } = machine;
    await machine.asRoot(`ip address add ${HOSTS[node]}/24 dev wire; ip link set wire up`);
    await daemon.writeLabel({ cluster: 'test', mirror: 'mirror', node, leg: node });
  }
  if (settings !== undefined || prepare !== undefined) {
    await first.asRoot('install -d -o $user -m 700 $data');
    await first.shell(
      `${BRING}; ${ADMIT}; ${prepare ?? ''}`,
      (settings ?? '').replaceAll('$shared', shared),
    );
  }
  const pair = new Pair(first, second, shared);
  await pair.start();
  await first.sql('create table ledger (id int)');
  return pair;
}

/** Like `alone`, and both legs are current. */
export async function paired(build: Build, options?: Options): Promise<Pair> {
  const pair = await alone(build, options);
  await pair.join();
  return pair;
}

export class Pair {
  owner: Machine;
  other: Machine;
  pairing = 0;
  /** The last one that both legs have got. */
  generation: Generation = { lineage: LINEAGE, pairing: 0, count: 0 };
  readonly shared: string;
  #record: DataRecord | null = null;
  #digest: string | null = null;

  constructor(owner: Machine, other: Machine, shared: string) {
    this.owner = owner;
    this.other = other;
    this.shared = shared;
  }

  /** Starts the database on the owner, which serves alone. */
  async start(): Promise<void> {
    const { daemon } = this.owner;
    if (this.#record !== null) await daemon.setRecord(this.#record);
    await daemon.look();
    expect(await daemon.act('start')).toMatchObject(WELL);
    this.#record = await daemon.record();
    await this.sample();
    await daemon.writeGeneration(this.#nextGeneration());
    await daemon.tend();
  }

  /** For new daemons. */
  async shareRecord(): Promise<void> {
    for (const { daemon } of [this.owner, this.other]) await daemon.setRecord(this.#record);
  }

  /** The other machine takes over, whatever the owner does. */
  async takeOver(): Promise<void> {
    [this.owner, this.other] = [this.other, this.owner];
    await this.start();
  }

  async failOver(): Promise<void> {
    await this.owner.powerOff();
    await this.takeOver();
  }

  async stop(): Promise<void> {
    expect(await this.owner.daemon.act('stop')).toMatchObject({ status: 0 });
  }

  async move(): Promise<void> {
    await this.owner.daemon.act('flush');
    await this.stop();
    await this.owner.daemon.look();
    await this.update();
    await this.takeOver();
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start();
  }

  /** All steps of a pairing. Resolves with what the copy has printed. */
  async join(): Promise<string> {
    const before = this.other.log.length;
    await this.follow(await this.invite());
    await this.owner.daemon.require(this.pairing);
    await this.confirm();
    return this.other.log.slice(before);
  }

  async invite(): Promise<Invitation> {
    this.pairing += 1;
    this.#digest = null;
    await this.other.daemon.setRecord(this.#record);
    await this.other.daemon.stopStandby();
    return await this.owner.daemon.open(randomBytes(32).toString('hex'));
  }

  /** Resolves when the standby streams. Commits do not wait for it yet. */
  async follow(invitation: Invitation): Promise<void> {
    const { pairing } = this;
    const host = HOSTS[this.owner.node];
    let hasEnded = false;
    const following = this.other.daemon.follow({ pairing, host, invitation, lineage: LINEAGE });
    const end = () => {
      hasEnded = true;
    };
    following.then(end, end);
    const streams = async () => (await this.sample()).stream?.pairing === pairing;
    await until(async () => hasEnded || (await streams()), { ...SLOWLY, what: 'a stream' });
    if (!hasEnded) await this.update();
    await following;
  }

  /** The steps from `require` up to `mirror-synced`. */
  async confirm(): Promise<void> {
    await this.#replay(await this.owner.daemon.confirm());
    const isAccepted = () =>
      this.advance().then(
        () => true,
        (error: Error) => (error.message.includes('MIRROR_BUSY') ? false : Promise.reject(error)),
      );
    await until(isAccepted, { ...SLOWLY, intervalMs: 250, what: 'a generation on the standby' });
  }

  /** Writes a new generation to both legs. */
  async advance(): Promise<void> {
    const generation = this.#nextGeneration();
    await this.owner.daemon.writeGeneration(generation);
    await this.owner.daemon.tend();
    await this.update(generation);
    this.generation = generation;
  }

  /** What the owner does once a second. */
  async update(generation?: Generation): Promise<void> {
    const update = await this.owner.daemon.gather(this.#digest);
    const whole = { ...update, ...(generation && { generation }) };
    this.#digest = await this.other.daemon.accept(this.pairing, whole);
  }

  async catchUp(): Promise<void> {
    await this.#replay((await this.sample()).position);
  }

  sample(): Promise<Sample> {
    const look = async () => {
      const server = await this.owner.daemon.look();
      return server.kind === 'primary' && server.sample;
    };
    return until(look, { ...SLOWLY, what: 'an answer of the primary' });
  }

  /** With a cut link, a commit that waits does so for good. `answer` is what its client gets in the end. */
  async commit(id: number, machine = this.owner) {
    const insert = `insert into ledger values (${id})`;
    const answer = machine.sql(insert).catch((error: Error) => `failed: ${error.message}`);
    let printed: string | null = null;
    void answer.then((text) => {
      printed = text;
    });
    const waiting = `select pid from pg_stat_activity where query = '${insert}' and wait_event = 'SyncRep'`;
    const look = async () => (printed === null ? (await machine.sql(waiting)) || null : '');
    const pid = await until(look, { what: `the commit of ${id}` });
    return { state: pid === '' ? printed || 'acknowledged' : 'waits', pid, answer };
  }

  /** Resolves when it is acknowledged. */
  async write(id: number): Promise<void> {
    expect(await this.owner.sql(`insert into ledger values (${id})`)).toBe('');
  }

  async rows(machine = this.owner): Promise<number[]> {
    const rows = await machine.sql('select id from ledger where id > 0 order by id');
    return (rows.match(/\d+/g) ?? []).map(Number);
  }

  /** Ends this many segments. */
  async fill(segments: number): Promise<void> {
    const statements = ['insert into ledger values (0)', 'select pg_switch_wal()'];
    await this.owner.sql(...Array.from({ length: segments }, () => statements).flat());
  }

  async #replay(position: number): Promise<void> {
    const hasReplayed = async () => ((await this.sample()).stream?.replayed ?? 0) >= position;
    await until(hasReplayed, { ...SLOWLY, what: 'the replay on the standby' });
  }

  #nextGeneration(): Generation {
    return { lineage: LINEAGE, pairing: this.pairing, count: this.generation.count + 1 };
  }
}
