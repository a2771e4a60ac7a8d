/**
 * The queries for the collations by which the data are sorted. Each row is the word `collation`, a collation as JSON,
 * and the database that uses it. C, POSIX and the provider `builtin` are PostgreSQL's own, and the same on every node.
 *
 * Reference: the PostgreSQL manual, "pg_database", "pg_collation" and "ALTER COLLATION".
 */
import { z } from 'zod';
import type { CollationInUse } from '../port.ts';

const FIRST_WITH_DATABASE_VERSION = 15;

/** The names of some columns depend on the major version, so `fields` is the row of the catalog as JSON. */
const rowsFrom = (source: string) => `select 'collation',
    json_build_array(provider, locale, stored, actual)::text, used_by from (${source}) as collations
  where provider = 'i' or provider = 'c' and locale not in ('C', 'POSIX')`;

/** The default collation of each database. No index of template0 depends on it. */
export function defaultCollations(version: string): string {
  const hasVersions = Number(version) >= FIRST_WITH_DATABASE_VERSION;
  return rowsFrom(`select coalesce(fields->>'datlocprovider', 'c') as provider,
      coalesce(fields->>'datlocale', fields->>'daticulocale', datcollate::text) as locale,
      fields->>'datcollversion' as stored,
      ${hasVersions ? 'pg_database_collation_actual_version(d.oid)' : 'null'} as actual,
      'the database ' || datname as used_by
    from pg_database d, to_jsonb(d) as fields where datname <> 'template0'`);
}

/** The other collations of the current database. pg_depend has no rows for a predefined one, such as `unicode`. */
export const OTHER_COLLATIONS = rowsFrom(`select collprovider::text as provider,
    coalesce(fields->>'colllocale', fields->>'colliculocale', collcollate::text) as locale,
    collversion as stored, pg_collation_actual_version(c.oid) as actual, '' as used_by
  from pg_collation c, to_jsonb(c) as fields
  where collprovider in ('c', 'i') and c.oid in (
    select refobjid from pg_depend where refclassid = 'pg_collation'::regclass
    union select unnest(indcollation::oid[]) from pg_index
    union select unnest(partcollation::oid[]) from pg_partitioned_table
    union select rngcollation from pg_range)`);

const version = z.string().nullable();
const collationSchema = z.tuple([z.enum(['c', 'i']), z.string(), version, version]);
const LONGEST_NAME = 100;

export function collationOf(json: string, of: string): CollationInUse {
  const [provider, locale, stored, actual] = collationSchema.parse(JSON.parse(json));
  return {
    provider: provider === 'i' ? 'icu' : 'libc',
    // A client chooses the name of an ICU locale and its stored version.
    locale: locale.slice(0, LONGEST_NAME),
    of,
    stored: stored?.slice(0, LONGEST_NAME) ?? null,
    actual,
  };
}
