/** The troubles of the scenario `hiccups`. Each function returns when its trouble is over. */
import { setTimeout as pause } from 'node:timers/promises';
import { guestAddress, until } from '../kernel/index.ts';
import { GROUP } from '../lab-config.ts';
import { PSQL } from '../psql.ts';
import {
  DIRECTORY,
  holdfast,
  isWell,
  LOCAL_PSQL,
  OUTPUT,
  PATIENCE_MS,
  type Site,
  TARGET,
} from './site.ts';

export type Hiccup = {
  readonly name: string;
  /** What PostgreSQL itself ends in this trouble. Without: nothing. */
  readonly ends?: 'connections' | 'itself';
  play(site: Site): Promise<void>;
};

/** Longer than three of the recipe's probes. */
const LASTING_MS = 45_000;
const FIREWALL = `flush ruleset
table bridge site { chain input { type filter hook input priority 0; policy accept; }; }`;

export const HICCUPS: readonly Hiccup[] = [
  ...[4, 15, 60].map((seconds) => ({
    name: `pause-${seconds}`,
    play: (site: Site) => pauseStorage(site, seconds),
  })),
  { name: 'connections', play: takeAllConnections },
  { name: 'backend', ends: 'connections', play: crashBackend },
  { name: 'network', play: restartNetwork },
  { name: 'firewall', play: reloadFirewall },
  { name: 'slow-agent', play: upsetSlowAgent },
  { name: 'full-disk', ends: 'itself', play: fillDisk },
];

async function pauseStorage({ lab }: Site, seconds: number): Promise<void> {
  lab.storage.freeze();
  await pause(seconds * 1_000);
  lab.storage.thaw();
}

/** Sessions of the superuser also take the places that are reserved for it, so the probe gets none. */
async function takeAllConnections({ lab, owner }: Site): Promise<void> {
  const sessions = [];
  const backends: number[] = [];
  try {
    for (let answer = ''; !answer.includes('too many clients'); ) {
      const psql = lab.client.spawn([PSQL, '-XAt', TARGET]);
      sessions.push(psql);
      // A psql that is refused ends before it reads.
      psql.stdin.on('error', () => undefined).write('select pg_backend_pid();\n');
      answer = await new Promise((resolve) => {
        for (const stream of [psql.stdout, psql.stderr])
          stream.once('data', (text) => resolve(String(text)));
      });
      if (/^\d+$/m.test(answer)) backends.push(Number(answer));
      else if (!answer.includes('too many clients'))
        throw new Error(`a session has failed: ${answer}`);
    }
    await pause(LASTING_MS);
    // A guest's whole kernel stands still while it ends a hundred processes at once. That would be a real fault.
    for (const [at, pid] of backends.entries()) {
      sessions[at]?.kill();
      const hasEnded = async () => (await owner.exec(`[ -e /proc/${pid} ]`)).status !== 0;
      await until(hasEnded, {
        what: `backend ${pid} has ended`,
        limitMs: PATIENCE_MS,
        intervalMs: 100,
      });
    }
  } finally {
    for (const psql of sessions) psql.kill();
  }
}

/** As the kernel does for lack of memory. PostgreSQL then ends all sessions and replays its log. */
async function crashBackend({ owner, report }: Site): Promise<void> {
  const { output } = await owner.exec(
    `${LOCAL_PSQL} -c "copy (select 1) to program 'kill -9 \\$PPID'"`,
    PATIENCE_MS,
  );
  report.check(
    'a backend has crashed',
    output.includes('closed the connection'),
    output.split('\n')[0],
  );
}

/** The clients' device and one interconnect go down, and lose their addresses. */
async function restartNetwork({ owner }: Site): Promise<void> {
  const each = (lines: (net: 1 | 3) => string) => owner.ok(([1, 3] as const).map(lines).join('\n'));
  await each((net) => `ip link set eth${net} down; ip address flush dev eth${net}`);
  await pause(3_000);
  await each(
    (net) =>
      `ip link set eth${net} up; ip address add ${guestAddress(owner.id, net)}/24 dev eth${net}`,
  );
}

async function reloadFirewall({ owner }: Site): Promise<void> {
  await owner.ok(`echo '${FIREWALL}' | nft -f -`);
  const isGuarded = async () => (await owner.ok('nft list tables')).includes('holdfast');
  await until(isGuarded, { what: 'the packet filter is back', limitMs: PATIENCE_MS });
}

/** One failed monitor changes nothing. A monitor that keeps failing costs a stop and a start. */
async function upsetSlowAgent(site: Site): Promise<void> {
  const { owner, report } = site;
  const when = (what: string, test: string) =>
    until(async () => (await owner.exec(test)).status === 0, {
      what,
      limitMs: PATIENCE_MS,
      intervalMs: 1_000,
    });
  const actions = async () => (await owner.ok('cat /lab/pool.log')).trim().split('\n').join(' ');
  await owner.ok(': > /run/pool.hiccup');
  await when('one monitor has failed', '[ ! -e /run/pool.hiccup ]');
  await site.recovered();
  report.check(
    'one failed monitor stops nothing',
    (await actions()) === 'started',
    await actions(),
  );
  await owner.ok(': > /run/pool.sick');
  await when('the agent has started again', '[ $(grep -c started /lab/pool.log) -gt 1 ]');
  const isInOrder = (await actions()) === 'started stopping stopped started';
  report.check('a sick agent gets its whole stop, and a start', isInOrder, await actions());
  const why = await holdfast(site.lab.guest(3), `why ${GROUP}`);
  report.check(
    "`why` on another node has the monitor's last words",
    why.includes('the pool is sick'),
  );
}

/** A new segment of the write-ahead log finds no room, and PostgreSQL ends with a panic. */
async function fillDisk(site: Site): Promise<void> {
  const { owner, report } = site;
  const ballast = `${DIRECTORY}/ballast`;
  await owner.ok(
    `fallocate -l $(($(df -k --output=avail ${DIRECTORY} | tail -n 1) - 20000))K ${ballast}`,
  );
  await site.database('the file system warns', ({ resources }) =>
    resources.some(({ type, state }) => type === 'filesystem' && state === 'degraded'),
  );
  await owner.exec(`cat /dev/zero > ${ballast}-rest; sync`, PATIENCE_MS);
  const newSegment = "-c 'select pg_switch_wal()'";
  await owner.exec(
    `${LOCAL_PSQL} ${newSegment} -c 'create table more (a int)' ${newSegment} -c checkpoint`,
    PATIENCE_MS,
  );
  await pause(LASTING_MS);
  const { output } = await owner.exec(`grep -hm 1 'No space left' ${OUTPUT}`);
  report.check('PostgreSQL has met the full disk', output.includes('No space left'), output.trim());
  report.check(
    'the operator can delete a file',
    (await owner.exec(`rm ${ballast} ${ballast}-rest`)).status === 0,
  );
}

export type Fault = { readonly name: string; play(site: Site, owner: number): Promise<void> };

/** Each returns when another node serves the database. */
export const FAULTS: readonly Fault[] = [
  { name: 'storage-lost', play: cutStorage },
  { name: 'hangs', play: hangForGood },
];

async function cutStorage(site: Site, owner: number): Promise<void> {
  const cut = { guest: owner, network: 0 } as const;
  await site.lab.cut(cut);
  await site.database(
    'another node serves',
    (group) => isWell(group) && group.owner !== `node${owner}`,
  );
  await site.lab.restore(cut);
}

/** On this node, all processes of PostgreSQL stand still soon after each start. */
async function hangForGood(site: Site, owner: number): Promise<void> {
  const node = site.lab.guest(owner);
  for (let hangs = 1; hangs <= 5; hangs += 1) {
    const pid = await site.postmaster(node);
    await node.ok(`kill -STOP ${pid}; kill -STOP $(pgrep -P ${pid})`);
    site.report.say(`PostgreSQL hangs, time ${hangs}`);
    await site.database('the hang is noticed', (group) => !isWell(group));
    const group = await site.database('the database answers again', isWell, 2 * PATIENCE_MS);
    if (group.owner !== node.name) return;
  }
  throw new Error('the group stays on a node on which it always hangs');
}
