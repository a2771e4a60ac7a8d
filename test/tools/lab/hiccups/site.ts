/**
 * The cluster on which the hiccups are played. node1 runs the PostgreSQL recipe, and a second group with an OCF agent
 * that needs 8 s to stop. All settings are the defaults, except the laboratory's `detection`.
 *
 * Kills and resets are counted from the words of the programs and the kernels, and not from those of the daemon.
 */
import type { GroupStatus } from '../../../../src/operator/api/operator.ts';
import { FailoverLab } from '../failover-lab.ts';
import { USUAL_INITIATOR } from '../initiator.ts';
import { until } from '../kernel/index.ts';
import type { Lab, Machine } from '../lab.ts';
import { FLOATING_IP, GROUP } from '../lab-config.ts';
import { bundledProgram } from '../program.ts';
import { localPsql, PSQL } from '../psql.ts';
import type { Report } from '../scenario.ts';
import { SCHEMA, Writers } from './writers.ts';

export const DATABASE = 'postgresql';
export const DIRECTORY = `/srv/${DATABASE}`;
export const LOCAL_PSQL = localPsql(DATABASE);
/** The keepalives end a connection to a former owner. The kernel of a waiting server answers them. */
const KEEPALIVES = 'keepalives_idle=10 keepalives_interval=5';
export const TARGET = `host=${FLOATING_IP} user=postgres password=lab connect_timeout=20 ${KEEPALIVES}`;
/** What the programs of a node have printed. */
export const OUTPUT = '/var/lib/holdfast/output/*/*.log';
export const PATIENCE_MS = 300_000;

/** `/run/pool.hiccup` fails one monitor, and `/run/pool.sick` fails all until the next stop. */
const POOL_AGENT = `#!/bin/sh
case $1 in
  meta-data) echo '<resource-agent name="pool"><version>1.1</version><parameters/><actions/></resource-agent>';;
  start) : > /run/pool; echo started >> /lab/pool.log;;
  stop) [ -e /run/pool ] || exit 0
    echo stopping >> /lab/pool.log; sleep 8; rm -f /run/pool /run/pool.sick; echo stopped >> /lab/pool.log;;
  monitor) [ -e /run/pool ] || exit 7
    if [ -e /run/pool.hiccup ]; then rm /run/pool.hiccup; exit 1; fi
    if [ -e /run/pool.sick ]; then echo 'ocf-exit-reason:the pool is sick' >&2; exit 1; fi;;
  validate-all) ;;
  *) exit 3;;
esac`;
const POOL = { name: 'pool', type: 'ocf', 'stop-timeout': '90s', agent: 'pool' };

const ON_EACH_NODE = `set -e; ${USUAL_INITIATOR}
echo 3 > /proc/sys/vm/drop_caches; echo 'hosts: files' > /etc/nsswitch.conf
mkdir -p /etc/holdfast/agents; cat > /etc/holdfast/agents/pool <<'END'
${POOL_AGENT}
END
chmod 755 /etc/holdfast/agents/pool; : > /lab/pool.log; : > /run/not-reset`;

export type Harm = { readonly kills: number; readonly moves: number; readonly resets: number };

export class Site {
  readonly all: FailoverLab;
  readonly lab: Lab;
  readonly report: Report;
  readonly writers: Writers;
  readonly #firstEpoch: number;

  private constructor(all: FailoverLab, report: Report, firstEpoch: number) {
    this.all = all;
    this.lab = all.lab;
    this.report = report;
    this.writers = new Writers(all.lab.client, TARGET);
    this.#firstEpoch = firstEpoch;
  }

  static async open(lab: Lab, report: Report): Promise<Site> {
    const all = await FailoverLab.start({
      ...{ lab, clients: false },
      groups: [{ name: GROUP, preferred: ['node1'], resources: [POOL] }],
      prepare: async () =>
        void (await Promise.all(lab.nodes.map((node) => node.ok(ON_EACH_NODE, PATIENCE_MS)))),
      say: (line) => report.say(line),
    });
    const first = lab.guest(1);
    const { identity } = await lab.diskParameters(0);
    // The trial of a virtual MAC needs a known neighbour.
    await first.ok('busybox ping -c 1 10.99.3.12');
    const site = `--disk ${identity} --address ${FLOATING_IP}/24 --device eth3`;
    await holdfast(first, `recipe ${DATABASE} ${site} > /lab/recipe.yaml`);
    await holdfast(first, 'standby node2', 'standby node3', 'apply --no-wait -f /lab/recipe.yaml');
    await groupsWhen(
      all,
      'node1 serves both groups',
      (groups) => groups.length === 2 && groups.every(isWell),
    );
    await first.ok(`${LOCAL_PSQL} -c "alter user postgres password 'lab'; ${SCHEMA}"`, PATIENCE_MS);
    await holdfast(first, 'online node2', 'online node3');
    return new Site(all, report, await lastEpoch(all));
  }

  get owner(): Machine {
    return this.lab.guest(1);
  }

  /** Waits until the database's group is as `holds` wants it. */
  async database(
    what: string,
    holds: (group: GroupStatus) => boolean,
    limitMs?: number,
  ): Promise<GroupStatus> {
    const pick = (groups: readonly GroupStatus[]) => groups.find(({ group }) => group === DATABASE);
    const isSo = (groups: readonly GroupStatus[]) =>
      [pick(groups)].some((one) => one !== undefined && holds(one));
    return pick(await groupsWhen(this.all, what, isSo, limitMs)) as GroupStatus;
  }

  /** Waits until clients commit again, no resource is degraded, and every node could take the groups. */
  async recovered(): Promise<void> {
    const wanted = this.writers.acknowledged.length + 20;
    await until(
      () => this.writers.acknowledged.length >= wanted,
      { what: 'the clients commit again', limitMs: PATIENCE_MS },
      () => this.writers.lastError,
    );
    await groupsWhen(this.all, 'all is well again', (groups) =>
      groups.every((one) => isWell(one) && one.preflight.every(({ eligible }) => eligible)),
    );
  }

  /** The process id of PostgreSQL's first process, from the socket's lock file, which lies on no shared disk. */
  async postmaster(node: Machine = this.owner): Promise<string> {
    return (
      await node.exec(`head -qn 1 /run/holdfast.${DATABASE}/${DATABASE}/.s.PGSQL.*.lock`)
    ).output.trim();
  }

  /** What was done to node1 since the clients began. Ask while both of its programs run. */
  async harm(): Promise<Harm> {
    const marks = await Promise.all(
      this.lab.nodes.map((node) => node.exec('[ -e /run/not-reset ]')),
    );
    const { output } = await this.owner.exec(
      `cat /lab/pool.log; grep -ohE 'starting PostgreSQL|LOG: +database system is shut down' ${OUTPUT}`,
    );
    const count = (words: RegExp) => output.split('\n').filter((line) => words.test(line)).length;
    // PostgreSQL says that it is shut down whenever it ends by its own hand, also after a failure.
    const ofDatabase = count(/^starting/) - count(/shut down$/) - 1;
    const ofPool = count(/^started/) - 1 + count(/^stopping/) - 2 * count(/^stopped/);
    return {
      kills: Math.max(0, ofDatabase) + Math.max(0, ofPool),
      moves: (await lastEpoch(this.all)) - this.#firstEpoch,
      resets: marks.filter(({ status }) => status !== 0).length,
    };
  }

  /** How many acknowledged rows the database lacks. Ends the clients. */
  async lost(): Promise<number> {
    this.writers.stop();
    const receipts = [...this.writers.acknowledged];
    const rows = await this.lab.client.run(
      [PSQL, '-XAt', '-c', 'select word from receipts', TARGET],
      PATIENCE_MS,
    );
    const stored = new Set(rows.split('\n'));
    return receipts.filter((receipt) => !stored.has(receipt)).length;
  }
}

export const isWell = ({ served, resources }: GroupStatus): boolean =>
  served && resources.every(({ state }) => state === 'started');

/** Types commands on a node, and answers their output. */
export async function holdfast(node: Machine, ...commands: readonly string[]): Promise<string> {
  const program = await bundledProgram();
  return await node.ok(
    commands.map((words) => `node ${program} ${words}`).join(' && '),
    PATIENCE_MS,
  );
}

/** All groups draw their epochs from one counter. So it counts every move, and every start in a new epoch. */
async function lastEpoch(all: FailoverLab): Promise<number> {
  return Math.max(
    ...(await groupsWhen(all, 'node3 answers', () => true)).map(({ epoch }) => epoch),
  );
}

async function groupsWhen(
  all: FailoverLab,
  what: string,
  holds: (groups: readonly GroupStatus[]) => boolean,
  limitMs: number = PATIENCE_MS,
): Promise<readonly GroupStatus[]> {
  let last: readonly GroupStatus[] | undefined;
  const look = async () => {
    last = (await all.status(3))?.groups;
    return last !== undefined && holds(last) && last;
  };
  return await until(look, { what, limitMs, intervalMs: 1_000 }, () => JSON.stringify(last));
}
