/**
 * Slow is not dead (src/README.md). PostgreSQL works under load through troubles that pass, and Holdfast must do no
 * harm. Two faults that do not pass must each move the group.
 */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { type Fault, NOTHING_TO_HEAL } from '../faults/fault.ts';
import { applicationHang } from '../faults/process.ts';
import { storagePause } from '../faults/storage.ts';
import type { ClientProcess } from '../kernel/client.ts';
import { guestAddress } from '../kernel/index.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { localPsql } from '../psql.ts';
import { nodeNumber } from '../recording/record.ts';
import { wordOf } from '../recording/recorder.ts';
import { postgresql, psqlOf } from '../workloads/databases.ts';
import { type Case, schedule } from './case.ts';
import { NATIVE } from './sites.ts';
import { groupWhen, hiccup, said, severe, statusWhen } from './steps.ts';

export const WITH_POSTGRESQL: SiteChoice = { ...NATIVE, workloads: [postgresql] };
const LOCAL_PSQL = localPsql(postgresql.name);
const DIRECTORY = `/srv/${postgresql.name}`;
/** Longer than three of the type's probes. */
const LASTING_MS = 45_000;
const HANG_LIMIT_MS = 600_000;

/** The fault must not even end a connection. */
const unnoticed =
  (fault: Fault, durationMs: number): Case['play'] =>
  async (round) => {
    const isStillOpen = await round.group.clients.holdConnection();
    const heal = await round.inject(fault, round.roles().owner);
    await pause(durationMs);
    await heal();
    round.check('a client keeps its connection', await isStillOpen());
  };

/** Sessions of the superuser also take the places that are reserved for it, so the probe gets none. */
const allConnectionsTaken = hiccup('all-connections-taken', async ({ site, group }) => {
  const sessions: ClientProcess[] = [];
  const closeAll = async () => {
    for (const psql of sessions) psql.kill();
  };
  for (;;) {
    const psql = site.lab.client.spawn(psqlOf(group));
    sessions.push(psql);
    // A psql that is refused ends before it reads.
    psql.stdin.on('error', () => {}).write('select 1;\n');
    const firstLineOf = async (input: Readable) =>
      String(await once(createInterface({ input }), 'line'));
    const answer = await Promise.race([psql.stdout, psql.stderr].map(firstLineOf));
    if (answer.includes('too many clients')) return closeAll;
    if (answer === '1') continue;
    await closeAll();
    throw new Error(`a session has failed: ${answer}`);
  }
});

/** The clients' device and one interconnect go down, and lose their addresses. */
const networkRestart = hiccup('network-restart', async ({ node }) => {
  const each = (lines: (network: 1 | 3) => string) =>
    node.ok(([1, 3] as const).map(lines).join('\n'));
  await each((network) => `ip link set eth${network} down; ip address flush dev eth${network}`);
  return () =>
    each(
      (network) =>
        `ip link set eth${network} up; ip address add ${guestAddress(node.id, network)}/24 dev eth${network}`,
    );
});

const firewallReload = hiccup('firewall-reload', async ({ node }) => {
  await node.ok(
    "nft 'flush ruleset; table inet site { chain input { type filter hook input priority 0; }; }'",
  );
  return NOTHING_TO_HEAL;
});

async function reloadFirewall(round: Round): Promise<void> {
  await unnoticed(firewallReload, 0)(round);
  const { owner } = round.roles();
  await round.until('the packet filter is back', async () =>
    (await owner.ok('nft list tables')).includes('holdfast'),
  );
}

/** As the kernel does for lack of memory. PostgreSQL then exits, so that Holdfast can check the mount. */
async function crashBackend(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const from = round.site.recorder.log.length;
  const crash = severe('backend-crash', async () => {
    const { output } = await owner.exec(
      `${LOCAL_PSQL} -c "copy (select 1) to program 'kill -9 \\$PPID'"`,
    );
    round.check(
      'a backend has crashed',
      output.includes('closed the connection'),
      output.split('\n')[0],
    );
    return NOTHING_TO_HEAL;
  });
  await round.inject(crash, owner);
  await said(round, owner, /is serving here/, from);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

/** A new segment of the write-ahead log finds no free space, and PostgreSQL ends with a panic. */
async function fillDisk(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const ballast = `${DIRECTORY}/ballast`;
  const fullDisk = severe('full-disk', async () => {
    await owner.ok(
      `fallocate -l $(($(df -k --output=avail ${DIRECTORY} | tail -n 1) - 20000))K ${ballast}`,
    );
    return () => owner.ok(`rm ${ballast} ${ballast}-rest`);
  });
  await round.inject(fullDisk, owner);
  await groupWhen(round, owner, 'the file system warns', ({ resources }) =>
    resources.some(({ type, state }) => type === 'filesystem' && state === 'degraded'),
  );
  // Recycled segments need no space, so it switches more often than there can be any.
  const newSegments =
    "-c 'create table if not exists more (a int)' -c 'insert into more values (1)' -c 'select pg_switch_wal()' ".repeat(
      20,
    );
  await owner.exec(
    `cat /dev/zero > ${ballast}-rest; sync -f ${DIRECTORY}; ${LOCAL_PSQL} ${newSegments} -c checkpoint`,
    round.limitMs,
  );
  await pause(LASTING_MS);
  const { output } = await owner.exec(
    "grep -hm 1 'No space left' /var/lib/holdfast/output/*/*.log",
  );
  round.check('PostgreSQL has met the full disk', output.includes('No space left'), output.trim());
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
}

/** `/run/pool.hiccup` fails one monitor, and `/run/pool.sick` fails all until the next stop, which takes 8 s. */
const INSTALL_POOL_AGENT = `mkdir -p /etc/holdfast/agents; : > /lab/pool.log
cat > /etc/holdfast/agents/pool <<'END'
#!/bin/sh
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
esac
END
chmod 755 /etc/holdfast/agents/pool`;

/** One failed monitor changes nothing. A monitor that keeps failing costs a stop and a start. */
async function upsetSlowAgent(round: Round): Promise<void> {
  const { site } = round;
  const { owner: near, standby: far } = round.roles();
  await Promise.all(site.lab.nodes.map((node) => node.ok(INSTALL_POOL_AGENT)));
  const resources = [{ name: 'pool', type: 'ocf', 'stop-timeout': '90s', agent: 'pool' }];
  await site.apply([{ name: 'pool', preferred: [near.name], resources }], '');
  const isWell = async () => {
    const { groups } = await statusWhen(round, far, 'serves the pool', (status) =>
      status.groups.every((group) => wordOf(group) === 'served'),
    );
    return site.lab.guest(nodeNumber(groups.find(({ group }) => group === 'pool')?.owner ?? ''));
  };
  const owner = await isWell();
  const succeeds = (what: string, test: string) =>
    round.until(what, async () => (await owner.exec(test)).status === 0);
  const actions = async () => (await owner.ok('cat /lab/pool.log')).trim().split('\n').join(' ');

  await owner.ok(': > /run/pool.hiccup');
  await succeeds('one monitor has failed', '[ ! -e /run/pool.hiccup ]');
  await isWell();
  round.check('one failed monitor stops nothing', (await actions()) === 'started', await actions());
  await owner.ok(': > /run/pool.sick');
  await succeeds('the agent has started again', '[ $(grep -c started /lab/pool.log) -gt 1 ]');
  round.check(
    'a sick agent gets its whole stop, and a start',
    (await actions()) === 'started stopping stopped started',
    await actions(),
  );
  const { output } = await site.holdfast('why pool', far);
  round.check(
    '`why` on another node points to the output, and does not quote the monitor',
    /holdfast\s+logs\s+pool/.test(output) && !output.includes('the pool is sick'),
  );
  const logs = await site.holdfast('logs pool', far);
  round.check("`logs` has the monitor's last words", logs.output.includes('the pool is sick'));
  await site.apply(
    site.groups.map(({ definition }) => definition),
    '--prune',
  );
}

/** On this node, all processes of PostgreSQL stand still soon after each start. */
async function hangForGood(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  for (let hangs = 1; hangs <= 5; hangs += 1) {
    await round.inject(applicationHang, owner);
    await groupWhen(round, standby, 'the hang is noticed', (group) => wordOf(group) !== 'served');
    const group = await groupWhen(
      round,
      standby,
      'the database answers again',
      (status) => wordOf(status) === 'served',
      HANG_LIMIT_MS,
    );
    if (group.owner !== owner.name) return;
  }
  round.check('the group leaves a node on which it always hangs', false);
}

export const HICCUP_CASES: readonly Case[] = [
  ...[4, 15, 60].map((seconds) => ({
    site: WITH_POSTGRESQL,
    name: `pause-${seconds}`,
    about: `the storage pauses for ${seconds} s`,
    play: unnoticed(storagePause, seconds * 1_000),
  })),
  {
    site: WITH_POSTGRESQL,
    name: 'connections',
    about: 'clients take all connections',
    play: unnoticed(allConnectionsTaken, LASTING_MS),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'backend',
    about: 'a backend crashes, and Holdfast restarts PostgreSQL in place',
    play: crashBackend,
  },
  {
    site: WITH_POSTGRESQL,
    name: 'network',
    about: 'two network devices of the owner restart',
    play: unnoticed(networkRestart, 3_000),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'firewall',
    about: 'a reload of the firewall removes the packet filter',
    play: reloadFirewall,
  },
  {
    site: WITH_POSTGRESQL,
    name: 'slow-agent',
    about: 'an OCF agent fails its monitor, and needs 8 s to stop',
    play: upsetSlowAgent,
  },
  {
    site: WITH_POSTGRESQL,
    name: 'full-disk',
    about: 'the disk is full until the operator deletes a file',
    play: fillDisk,
  },
  {
    site: WITH_POSTGRESQL,
    name: 'storage-lost',
    about: 'the owner loses its storage for good, and the group moves',
    play: schedule('storage-cut owner stays'),
  },
  {
    site: WITH_POSTGRESQL,
    name: 'hangs',
    about: 'PostgreSQL hangs after each start on one node, and the group moves',
    play: hangForGood,
  },
];
