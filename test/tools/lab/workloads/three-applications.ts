/** One group with a database, a connection pool and a proxy. Each write of a client passes through all three. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PGBOUNCER, POSTGRESQL_BIN } from '../../sandbox/needs.ts';
import { HAPROXY } from '../routed/recipes.ts';
import { postgresql, postgresqlSession } from './databases.ts';
import type { Place, Resource, Workload } from './workload.ts';

const POOL_PORT = 6432;
const PROXY_PORT = 6543;
const HEALTH_PORT = 8404;

/** By resource, in the order of the start: what matches the command line of its program. */
export const PROGRAMS = {
  postgresql: '^[^ ]*/postgres -D ',
  pool: '^[^ ]*pgbouncer /lab/',
  proxy: '^[^ ]*haproxy -db ',
} as const;

/** By their names in `/lab`. */
const filesOf = ({ address }: Place): Readonly<Record<string, string>> => ({
  'pool-users': '"postgres" "lab"\n',
  'pool.ini': `[databases]
postgres = host=${address}
[pgbouncer]
listen_addr = ${address}
listen_port = ${POOL_PORT}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = /lab/pool-users
server_login_retry = 0.1
log_connections = 0
log_disconnections = 0
`,
  'proxy.cfg': `defaults
  maxconn 100
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen pool
  bind ${address}:${PROXY_PORT}
  server pool ${address}:${POOL_PORT}
frontend health
  mode http
  bind ${address}:${HEALTH_PORT}
  monitor-uri /health
`,
});

function poolAndProxy({ address }: Place): readonly Resource[] {
  const poolAnswers = [`${POSTGRESQL_BIN}/pg_isready`, '-h', address, '-p', `${POOL_PORT}`];
  const proxyAnswers = { http: `http://${address}:${HEALTH_PORT}/health` };
  return [
    {
      name: 'pool',
      type: 'application',
      user: 'postgres',
      command: ['/usr/sbin/pgbouncer', '/lab/pool.ini'],
      // Newer releases wait for their clients after SIGTERM.
      'stop-signal': 'SIGQUIT',
      readiness: { tcp: `${address}:${POOL_PORT}` },
      monitor: { command: poolAnswers },
    },
    {
      name: 'proxy',
      type: 'application',
      command: ['/usr/sbin/haproxy', '-db', '-f', '/lab/proxy.cfg'],
      readiness: proxyAnswers,
      monitor: proxyAnswers,
    },
  ];
}

export const threeApplications: Workload = {
  ...postgresql,
  name: 'three-applications',
  needs: { ...postgresql.needs, ...PGBOUNCER, ...HAPROXY },
  silentPort: PROXY_PORT,
  program: () => PROGRAMS.pool,
  // The pool's monitor asks each second, and pg_isready gives up after three.
  recorded: { hangNoticedMs: 6_000, applications: Object.keys(PROGRAMS) },
  async define(place) {
    for (const { share } of place.lab.nodes)
      for (const [name, text] of Object.entries(filesOf(place)))
        writeFileSync(join(share, name), text);
    const group = await postgresql.define(place);
    return { ...group, resources: [...group.resources, ...poolAndProxy(place)] };
  },
  connect: (service, limitMs) => postgresqlSession({ ...service, port: PROXY_PORT }, limitMs),
};
