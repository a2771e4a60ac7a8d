/** How Holdfast asks the running server, as its superuser. */
import { z } from 'zod';
import type { Site } from '../port.ts';

/** These settings override those of a database, whose owner need not be a superuser. */
const SETTINGS = [
  // Otherwise a user's function in the schema `public` could run with the superuser's rights (CVE-2018-1058).
  'search_path=pg_catalog',
  // Otherwise that owner could fail each login, or put any text before an error.
  'local_preload_libraries=',
  'client_min_messages=error',
];
const OPTIONS = `options='${SETTINGS.map((setting) => `-c ${setting}`).join(' ')}'`;

/** Holdfast logs in to this database, unless it asks about another one. */
export const OWN_DATABASE = 'postgres';

export function psql(site: Site, sql: string, database = OWN_DATABASE): readonly string[] {
  return [...connectTo(site, database), '-c', sql];
}

/** It reads the statements from its input, prints only their rows, and ends at the first error. */
export function psqlOnInput(site: Site): readonly string[] {
  return [...connectTo(site, OWN_DATABASE), '-q', '--set=ON_ERROR_STOP=1'];
}

function connectTo({ run, port }: Site, database: string): readonly string[] {
  // The owner of a database chooses its name.
  const connection = `dbname='${database.replace(/['\\]/g, '\\$&')}' ${OPTIONS}`;
  return [`${run}+bin/psql`, '-XAtw', '-h', run, `-p${port}`, '-d', connection];
}

const rowsSchema = z.array(z.tuple([z.string(), z.string(), z.string()]));
export type Row = z.infer<typeof rowsSchema>[number];

/** Turns a query with three columns of text into one with a single value, which `rowsIn` reads. */
export const selectJson = (query: string) =>
  `select coalesce(json_agg(array[a, b, c]), '[]') from (${query}) as rows(a, b, c)`;

export const rowsIn = (json: string): readonly Row[] | null =>
  rowsSchema.safeParse(JSON.parse(json)).data?.toSorted() ?? null;

/** The items of a setting that is a list. */
export function itemsOf(list: string): readonly string[] {
  return (list.match(/"[^"]+"|[^,\s]+/g) ?? []).map((item) => item.replaceAll('"', ''));
}
