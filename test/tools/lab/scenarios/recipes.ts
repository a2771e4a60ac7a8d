/**
 * Runs the files that `holdfast recipe` writes. The groups begin on empty disks on node1, which loses its power while
 * clients write to each of them. Each acknowledged write must be on the next owner.
 *
 * The sabotage `defaults` takes the mount option `sync` from the container. It shows that a loss would be found.
 */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterStatus } from '../../../../src/operator/api/operator.ts';
import { busyboxImage } from '../../../resources/support/busybox-image.ts';
import { provide } from '../../sandbox/packages.ts';
import { FailoverLab } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import type { Lab, Machine } from '../lab.ts';
import { GROUP } from '../lab-config.ts';
import { bundledProgram } from '../program.ts';
import type { Report, Scenario, ScenarioContext, ScenarioReport } from '../scenario.ts';
import { CONTAINER_SCRIPT, SERVICES, type Service } from './recipe-services.ts';

/** A guest has one slow processor. The monitors of eight services would use all of it. */
const SERVICES_AT_ONCE = 4;
/** Minutes of load on all services would starve their probes. So they take turns. */
const WRITES_IN_TURN = 15;
/** Then all write at once. The power fails when each service has acknowledged so many writes in all. */
const ENOUGH = WRITES_IN_TURN + 3;
const PAUSE_MS = 100;
const WRITE_LIMIT_SECONDS = 30;
const PATIENCE_MS = 300_000;
/** `FailoverLab` waits for a group of this name. */
const FIRST_GROUP = {
  name: GROUP,
  resources: [{ name: 'nothing', type: 'steps', start: ['true'] }],
};

export const recipes: Scenario = {
  name: 'recipes',
  about: 'the owner of the recipes loses its power under load: no acknowledged write is lost',
  lab: { luns: SERVICES.length, memoryMb: 1536 },
  parts: SERVICES.map(({ name }) => name),
  sabotages: ['defaults'],
  run: runRecipes,
};

/** One service with its disk, its address and its clients. */
class Trial {
  readonly service: Service;
  readonly lun: number;
  readonly ip: string;
  readonly acknowledged: string[] = [];
  lastError = '';
  readonly #lab: Lab;
  #secret = '';
  #count = 0;

  constructor(lab: Lab, service: Service, lun: number) {
    this.#lab = lab;
    this.service = service;
    this.lun = lun;
    this.ip = `10.99.3.${100 + lun}`;
  }

  async admit(owner: Machine): Promise<void> {
    const { admit = 'true', guestClient } = this.service;
    this.#secret = /(\w*)\s*$/.exec(await owner.ok(`${admit} && sync`, PATIENCE_MS))?.[1] ?? '';
    if (guestClient !== undefined)
      await this.#lab.storage.ok(`ip=${this.ip}; ${guestClient}`, PATIENCE_MS);
  }

  /** Returns whether the service has acknowledged the write. */
  async write(): Promise<boolean> {
    const { client, storage } = this.#lab;
    const receipt = `receipt-${++this.#count}-end`;
    const command = `ip=${this.ip} secret=${this.#secret} receipt=${receipt}; ${this.service.write}`;
    try {
      if (this.service.guestClient !== undefined) await storage.ok(command, PATIENCE_MS);
      else
        await client.run(['timeout', `${WRITE_LIMIT_SECONDS}`, 'sh', '-c', command], PATIENCE_MS);
      this.acknowledged.push(receipt);
      return true;
    } catch (error) {
      this.lastError = String(error);
      return false;
    }
  }

  async count(owner: Machine) {
    const receipts = [...this.acknowledged];
    const { name, read, settled = 'true' } = this.service;
    const isSettled = async () => (await owner.exec(settled)).status === 0;
    await until(isSettled, {
      what: `${name} has settled`,
      limitMs: PATIENCE_MS,
      intervalMs: 2_000,
    });
    const stored = await owner.ok(read, PATIENCE_MS);
    const lost = receipts.filter((receipt) => !stored.includes(receipt));
    return { acknowledged: receipts.length, lost: lost.length };
  }
}

async function runRecipes({
  lab,
  report,
  only,
  sabotage,
}: ScenarioContext): Promise<ScenarioReport> {
  const services = SERVICES.filter(({ name }) => only?.includes(name) ?? true);
  for (const { needs } of services) provide(needs, (line) => report.say(line));
  const trials = services.map((service, lun) => new Trial(lab, service, lun));
  const image = busyboxImage(join(lab.directory, 'image'), CONTAINER_SCRIPT);
  for (const { share } of lab.nodes) copyFileSync(image, join(share, 'image.tar'));
  const all = await FailoverLab.start({
    ...{ lab, groups: [FIRST_GROUP], clients: false },
    say: (line) => report.say(line),
  });
  try {
    const lines = [];
    while (trials.length > 0) {
      if (lines.length > 0) await makeRoom(all);
      const batch = trials.splice(0, SERVICES_AT_ONCE);
      report.say(`starting ${batch.map(({ service }) => service.name).join(', ')}`);
      await prepare(lab, batch);
      await deploy(all, batch, sabotage === 'defaults');
      await powerLossUnderLoad(all, batch, report);
      const { groups } = await untilStatus(all, 'other nodes serve', (status) =>
        status.groups.every(({ phase, owner }) => phase === 'serving' && owner !== 'node1'),
      );
      for (const trial of batch) {
        const owner = groups.find(({ group }) => group === trial.service.name)?.owner;
        lines.push(await judge(trial, lab.guest(Number(owner?.replace('node', ''))), report));
      }
    }
    report.check(
      'everything that was acknowledged is there',
      lines.every(({ lost }) => lost === 0),
    );
    return { ...report.done(), lines };
  } catch (error) {
    for (const node of lab.nodes.filter(({ isOn }) => isOn)) {
      const { output } = await node.exec('tail -v -n 40 /var/lib/holdfast/output/*/*.log');
      report.say(`${node.name}:\n${output}\n${all.cluster.logTail(node.id)}`);
    }
    throw error;
  }
}

/** Deletes the groups of the last services, and brings node1 back. */
async function makeRoom(all: FailoverLab): Promise<void> {
  const second = all.lab.guest(2);
  writeFileSync(join(second.share, 'none.yaml'), JSON.stringify({ groups: [FIRST_GROUP] }));
  const prune = `node ${await bundledProgram()} apply --prune --yes -f /lab/none.yaml`;
  await Promise.all([second.ok(prune, PATIENCE_MS), all.cluster.bootAgain(1)]);
  await all.whole();
}

async function prepare(lab: Lab, trials: readonly Trial[]): Promise<void> {
  for (const { lun } of trials)
    await lab.guest(1).ok(`mkfs.ext4 -q -F -b 4096 /dev/lab/lun${lun}`, PATIENCE_MS);
  const script = trials.flatMap(({ service }) => service.onEachNode ?? []).join('\n');
  // A guest has no name server. It may have cached that the packages' files were missing.
  const refresh = "echo 3 > /proc/sys/vm/drop_caches; echo 'hosts: files' > /etc/nsswitch.conf";
  await lab.storage.ok(refresh);
  await Promise.all(lab.nodes.map((node) => node.ok(`set -e; ${refresh}\n${script}`, PATIENCE_MS)));
}

/** Applies the recipes while only node1 is online, so that one power loss hits them all. */
async function deploy(
  all: FailoverLab,
  trials: readonly Trial[],
  defaults: boolean,
): Promise<void> {
  const program = await bundledProgram(undefined);
  const first = all.lab.guest(1);
  const order = (...commands: string[]) =>
    first.ok(commands.map((words) => `node ${program} ${words}`).join(' && '), PATIENCE_MS);
  // The trial of a virtual MAC needs a known neighbour.
  await first.ok('busybox ping -c 1 10.99.3.12');
  await order('standby node2', 'standby node3');
  // One at a time: several first starts starve a guest until it loses its leases.
  for (const { service, lun, ip } of trials) {
    const { name, options = '' } = service;
    const { identity } = await all.lab.diskParameters(lun);
    await order(
      `recipe ${name} --disk ${identity} --address ${ip}/24 ${options} > /lab/${name}.yaml`,
    );
    const text = readFileSync(join(first.share, `${name}.yaml`), 'utf8');
    const kept = defaults ? text.replace(', options: [sync]', '') : text;
    writeFileSync(join(first.share, `${name}-tried.yaml`), kept);
    await order(`apply --no-wait -f /lab/${name}-tried.yaml`);
    await untilStatus(
      all,
      `node1 serves ${name}`,
      (status) => status.groups.some(({ group }) => group === name) && isAllOnFirst(status),
    );
  }
  for (const trial of trials) await trial.admit(first);
  await order('online node2', 'online node3');
}

async function powerLossUnderLoad(
  all: FailoverLab,
  trials: readonly Trial[],
  report: Report,
): Promise<void> {
  let isOver = false;
  const keepWriting = async (trial: Trial) => {
    while (!isOver) await Promise.all([trial.write(), pause(PAUSE_MS)]);
  };
  for (let i = 0; i < WRITES_IN_TURN; i += 1) for (const trial of trials) await trial.write();
  for (const trial of trials) void keepWriting(trial);
  try {
    await until(
      () => trials.every(({ acknowledged }) => acknowledged.length >= ENOUGH),
      { what: `${ENOUGH} writes to each service`, limitMs: PATIENCE_MS },
      () =>
        trials
          .map((one) => `\n${one.service.name}: ${one.acknowledged.length} ${one.lastError}`)
          .join(''),
    );
    await untilStatus(all, 'node1 still serves', isAllOnFirst);
    report.say('power loss of node1, under load');
    await all.lab.guest(1).powerOff();
  } finally {
    isOver = true;
  }
}

async function judge(trial: Trial, owner: Machine, report: Report) {
  const recipe = trial.service.name;
  await until(
    () => trial.write(),
    { what: `${recipe} takes a new write`, limitMs: PATIENCE_MS, intervalMs: 1_000 },
    () => trial.lastError,
  );
  const { acknowledged, lost } = await trial.count(owner);
  report.say(`${recipe}: ${acknowledged} acknowledged, ${lost} lost`);
  return { recipe, acknowledged, lost };
}

const isAllOnFirst = ({ groups }: ClusterStatus): boolean =>
  groups.every(({ phase, owner }) => phase === 'serving' && owner === 'node1');

function untilStatus(
  all: FailoverLab,
  what: string,
  holds: (status: ClusterStatus) => boolean,
): Promise<ClusterStatus> {
  let last: ClusterStatus | undefined;
  const look = async () => {
    // A recipe must work at the first attempt. A starved guest fails with other codes, and recovers.
    const failure = /^.*(RECOVERY_FAILED|APPLICATION_EXITED).*$/m.exec(
      all.cluster.node(2).daemon.log,
    );
    if (failure !== null) throw new Error(`a group has failed: ${failure[0]}`);
    last = await all.status(2);
    return last !== undefined && holds(last) && last;
  };
  return until(look, { what, limitMs: PATIENCE_MS, intervalMs: 2_000 }, () =>
    JSON.stringify(last?.groups),
  );
}
