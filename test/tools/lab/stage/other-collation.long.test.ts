/** A rolling upgrade of the operating system changes how the nodes sort the text of a database. */
import { beforeAll, expect, it } from 'vitest';
import { COMPILER, POSTGRESQL } from '../../sandbox/needs.ts';
import { follow, loseOwner, ownerOf, SOON, serveDatabase, sqlOn } from './runbook.ts';
import { Stage } from './stage.ts';

const NAMES = "unnest('{ca,ch,da,ha,ma}'::text[]) p, generate_series(1, 1000) n";
/** Czech sorts `ch` after `h`. */
const OTHER_RULES = 'localedef -i cs_CZ -f UTF-8 en_US.UTF-8';
/** PostgreSQL asks the first of these functions, and getconf the second. */
const OTHER_VERSION = `cc -xc -shared -fPIC -o /usr/local/lib/newer.so - <<'END'
#include <stdio.h>
#include <unistd.h>
const char *gnu_get_libc_version(void) { return "2.99"; }
size_t confstr(int name, char *text, size_t size) {
  return snprintf(text, size, "%s", name == _CS_GNU_LIBC_VERSION ? "glibc 2.99" : "/bin:/usr/bin") + 1;
}
END
echo /usr/local/lib/newer.so > /etc/ld.so.preload`;

let stage: Stage;

const status = async () => (await stage.run(2, 'holdfast status')).output.replace(/\s+/g, ' ');
const barred = (id: number) =>
  `node${id} cannot take db: SERVICE_COLLATION_DIFFERS (locale en_US.UTF-8)`;
const missedRows = () =>
  sqlOn(
    stage,
    `select count(*) from ${NAMES} where (select 1 from customers where name = p || n) is null`,
    'shop',
  );

beforeAll(async () => {
  const needs = { ...POSTGRESQL, ...COMPILER, '/usr/share/i18n/locales/cs_CZ': 'locales' };
  stage = await Stage.open({ lunSizeMb: 600, needs });
  return () => stage.close();
});

it('a standby with other rules under the same version gets neither a move nor a failover', async () => {
  const english = 'localedef -i en_US -f UTF-8 en_US.UTF-8';
  await Promise.all([english, OTHER_RULES, english].map((line, at) => stage.ok(at + 1, line)));
  await serveDatabase(stage);
  await sqlOn(stage, "create database shop template template0 locale 'en_US.UTF-8'");
  await sqlOn(
    stage,
    `create table customers (name text primary key); insert into customers select p || n from ${NAMES}; analyze`,
    'shop',
  );
  await expect.poll(status, SOON).toContain(barred(2));
  expect((await stage.run(3, 'holdfast move db node2')).output).toContain('COLLATION_DIFFERS');
  expect(await loseOwner(stage)).toBe(3);
  expect(await missedRows()).toBe('0');
});

it('the runbook brings the database to the upgraded node, and then the others differ', async () => {
  await stage.ok(2, OTHER_VERSION);
  await stage.ok(2, 'holdfast data accept db --collation node2 && holdfast move db node2');
  // The control: the indexes are unusable on this node until they are rebuilt.
  expect(Number(await missedRows())).toBeGreaterThan(0);
  await expect.poll(status, SOON).toMatch(/critical: .* REINDEX, .*: the database shop/);

  // The first two commands have run above.
  await follow(stage, 'Upgrade the C library or ICU', (text) =>
    text.startsWith('holdfast') ? ':' : text,
  );
  expect(await ownerOf(stage)).toBe(2);
  expect(await missedRows()).toBe('0');
  await expect.poll(status, SOON).not.toContain('REINDEX');
  expect(await status()).toContain('SERVICE_COLLATION_DIFFERS');

  await stage.ok(3, `${OTHER_RULES}; ${OTHER_VERSION}`);
  await expect.poll(status, SOON).not.toContain('SERVICE_COLLATION_DIFFERS');
  await stage.ok(2, 'holdfast move db node3');
  expect(await missedRows()).toBe('0');
});
