/**
 * Turns a promotable PostgreSQL into `replicated` and `postgresql`. It knows the agents `pgsql` of resource-agents and
 * `pgsqlms` of PAF.
 *
 * The data stay where they are. A wrong directory would get an empty database, so an uncertain one becomes a blank.
 */
import { hash } from 'node:crypto';
import { posix } from 'node:path';
import type { Primitive } from './cib.ts';
import type { LegNodes } from './drbd.ts';
import { Blank, nameFor, type WrittenResource } from './written.ts';

export const WAY_FROM_POSTGRES =
  "The group waits until `holdfast mirror create` has adopted the primary's data. " +
  'That overwrites the standby, unless you add `--one-leg`. ' +
  'Note which node is the primary before you stop Pacemaker, and see "From Pacemaker" in docs/install/replicated.md.';

/** Both agents have this default. */
const DEFAULT_DIRECTORY = '/var/lib/pgsql/data';

type Surroundings = { readonly nodes: LegNodes; readonly hasAddress: boolean };

export function translatePostgres(primitive: Primitive, { nodes, hasAddress }: Surroundings) {
  const { pgdata, datadir, pgport, pgdba, system_user, bindir, ...rest } = primitive.parameters;
  const name = nameFor(primitive.id);
  const data = posix.resolve('/', datadir ?? pgdata ?? DEFAULT_DIRECTORY);
  const isKnown =
    !primitive.ruled.some((key) => key === 'pgdata' || key === 'datadir') &&
    !data.startsWith('/etc/') &&
    posix.dirname(data) !== '/';
  const [outer, inner] = isKnown
    ? [posix.dirname(data), data]
    : [
        new Blank('the directory above the data directory, but not /', `/${name}`),
        new Blank('the data directory, which must be the same on both nodes', `/${name}/data`),
      ];
  const programs = bindir ?? /^(\/.*)\/pg_ctl$/.exec(rest['pgctl'] ?? '')?.[1];
  const beneath: WrittenResource[] = [
    { name: nameFor(`${name}-data`), type: 'replicated', directory: outer, nodes },
  ];
  if (!hasAddress) {
    const address = new Blank(
      'an unused address with its prefix length, for the clients',
      sampleAddress(name),
    );
    beneath.push({ name: nameFor(`${name}-address`), type: 'floating-ip', address });
  }
  const resource: WrittenResource = {
    name,
    type: 'postgresql',
    directory: inner,
    port: /^\d+$/.test(pgport ?? '') ? Number(pgport) : pgport,
    user: system_user ?? pgdba,
    // Debian's /usr/bin has only wrappers, and Holdfast finds the usual places itself.
    program: programs && programs !== '/usr/bin' ? posix.join(programs, 'postgres') : undefined,
  };
  const hasUsedPgctl = bindir === undefined && programs !== undefined;
  const dropped = [
    ...Object.keys(rest).filter((key) => key !== 'pgctl' || !hasUsedPgctl),
    ...(datadir !== undefined && pgdata !== undefined ? ['pgdata'] : []),
  ];
  return { resource, beneath, dropped };
}

/** Two databases may not share a sample. */
function sampleAddress(name: string): string {
  return `2001:db8:${hash('sha256', name).slice(0, 16).match(/.{4}/g)?.join(':')}::1/64`;
}
