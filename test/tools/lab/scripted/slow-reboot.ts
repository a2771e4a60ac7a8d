/**
 * `reboot` on the owner, whose PostgreSQL needs 90 seconds to stop. The database is a systemd unit on an iSCSI disk.
 * An application above it writes one row as it stops, and the database writes another at the end of its 90 seconds.
 * The rows exist only if systemd has left unit, mount, storage and network alone until then.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import { POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { commandsUnder, THREE_NODES, TWO_NODES } from '../first-hour/manual.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

const STOP_S = 90;
/** Generous, because four guests share the host's CPUs. */
const AT_ONCE_S = 30;
const ADDRESS = '10.99.3.100';
const PSQL = `psql -h ${ADDRESS} -U postgres -Atc`;

const FILES = {
  '/etc/systemd/system/slow-db.service': `[Service]
User=postgres
Environment=PGDATA=/srv/db/data PATH=${POSTGRESQL_BIN}:/usr/bin
ExecStartPre=+chown postgres /srv/db
ExecStart=sh /etc/slow-db-start
ExecStop=sh /etc/slow-db-stop
`,
  '/etc/slow-db-start': `[ -e $PGDATA ] || initdb --no-sync
echo 'host all all samenet trust' > $PGDATA/pg_hba.conf
exec postgres -k $PGDATA -h ${ADDRESS} -c log_line_prefix='%n ' 2>> /srv/db/log
`,
  '/etc/slow-db-stop': `sleep ${STOP_S}; ${PSQL} "insert into last values ('database')"; pg_ctl stop\n`,
  '/etc/slow-app-stop': `sleep 5; ${PSQL} "insert into last values ('application')"; pkill -xf 'sleep infinity'\n`,
  // The scenario ends when systemd has ended all units. A booting guest would only starve the others.
  '/usr/lib/systemd/system-shutdown/wait': '#!/bin/sh\nsleep 80\n',
  // Far too short, so the daemon must ask for more.
  '/etc/systemd/system/holdfast.service.d/short.conf': '[Service]\nTimeoutStopSec=20s\n',
};

const RESOURCES = [
  { name: 'disk', type: 'disk', identity: 'naa.600140500000000a5e00000000000004' },
  {
    name: 'data',
    type: 'filesystem',
    disk: 'disk',
    directory: '/srv/db',
    fstype: 'ext4',
  },
  {
    name: 'address',
    type: 'floating-ip',
    address: `${ADDRESS}/24`,
    device: 'eth3',
  },
  {
    name: 'postgresql',
    type: 'systemd',
    needs: ['data', 'address'],
    'start-timeout': '3min',
    'stop-timeout': '2min',
    unit: 'slow-db',
    progress: 'postgresql',
    readiness: { command: [`${POSTGRESQL_BIN}/pg_isready`, '-h', ADDRESS] },
  },
  {
    name: 'application',
    type: 'application',
    needs: ['postgresql'],
    'stop-timeout': '1min',
    command: ['sleep', 'infinity'],
    stop: ['sh', '/etc/slow-app-stop'],
  },
];

export const slowReboot: Scenario = {
  name: 'slow-reboot',
  about: `the owner reboots, and its database gets the ${STOP_S} s that it needs to stop`,
  lab: { systemd: true, luns: 2, memoryMb: 900 },
  async run(context) {
    const installer = new Installer(context.lab, context.report);
    const summary = await deploy(context, installer)
      .then((owner) => reboot(context, owner))
      .finally(() => installer.keepLogs());
    return { ...context.report.done(), summary };
  },
};

async function deploy({ lab }: ScenarioContext, installer: Installer): Promise<Machine> {
  await installer.prepare();
  await installer.follow('Attach an iSCSI disk');
  const groups = stringify({
    groups: [{ name: 'db', preferred: ['node3'], resources: RESOURCES }],
  });
  const files = {
    ...FILES,
    '/root/db.yaml': groups,
    '/etc/postgresql-common/createcluster.d/none.conf': 'create_main_cluster = false\n',
  };
  for (const node of lab.nodes) {
    for (const [at, [path, text]] of Object.entries(files).entries()) {
      writeFileSync(join(node.share, `file-${at}`), text);
      await node.ok(`install -D -m 755 /lab/file-${at} ${path}`);
    }
  }
  for (const command of commandsUnder('Deploy it', TWO_NODES)) {
    if (/^apt |^holdfast (init|join|disk format)/.test(command.text)) await installer.type(command);
  }
  await installer.follow('Add a third server');
  await installer.voting(THREE_NODES);
  await lab.guest(1).ok('holdfast apply --no-wait -f /root/db.yaml', LIMIT_MS);
  return await installer.served();
}

async function reboot({ lab, report }: ScenarioContext, owner: Machine) {
  const others = lab.nodes.filter((node) => node !== owner);
  const client = lab.guest(owner.id === 1 ? 2 : 1);
  const ask = async (sql: string) => (await client.ok(`${PSQL} "${sql}"`)).trim();
  await ask('create table last (who text, at timestamptz default now())');
  await owner.ok('setsid journalctl --follow > /lab/daemon.log 2>&1 &');
  report.say(`${owner.name}# reboot`);
  await owner.ok('reboot');
  const answering = `mountpoint -q /srv/db && ${PSQL} 'select 1'`;
  const next = await until(
    async () => {
      const answers = await Promise.all(others.map((node) => node.exec(answering)));
      return others.find((_, at) => answers[at]?.status === 0);
    },
    { what: 'another node serves', limitMs: LIMIT_MS, intervalMs: 2_000 },
  ).finally(() => owner.powerOff());

  const rows = await ask("select string_agg(who, ' ' order by at) from last");
  const stopSeconds = Number(await ask('select extract(epoch from max(at) - min(at)) from last'));
  report.check('both have written to the end', rows === 'application database', rows);
  report.check(
    `the database got ${STOP_S} s after the application`,
    stopSeconds >= STOP_S,
    `${stopSeconds} s`,
  );
  const log = (await next.ok("grep -a 'LOG:  database system' /srv/db/log")).trim().split('\n');
  const [down = '', found = '', ready = ''] = log.slice(-3);
  const clean = down.endsWith('is shut down') && found.includes('was shut down at');
  report.check('the log of the database shows a clean shutdown', clean, log.join('; '));
  const gapSeconds = Number((Number.parseFloat(ready) - Number.parseFloat(down)).toFixed(1));
  report.check(`${next.name} serves at once after that`, gapSeconds < AT_ONCE_S, `${gapSeconds} s`);
  const history: readonly HistoryEntry[] = JSON.parse(
    await client.ok('holdfast history --json'),
  ).data;
  const stopped = history.findLast(({ event }) => event === 'stopped');
  report.check('the whole group has stopped in order', stopped?.clean === true, stopped?.detail);
  return { clean, stopSeconds, gapSeconds };
}
