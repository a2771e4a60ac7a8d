/** Which start may have a setting that replaces the data, and which options of MariaDB and MySQL do that. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { replacing } from '../../../src/resources/services/mysql-family/replacing.ts';
import { keepsAllRows } from '../../../src/resources/services/mysql-family/statements.ts';
import type { Site } from '../../../src/resources/services/port.ts';
import { refuseReplacing } from '../../../src/resources/services/replacing.ts';
import { Setup } from '../../../src/resources/services/setup.ts';
import { scratch } from '../../tools/scratch.ts';

it.each([
  ['recorded', {}, false],
  ['recorded', { isRemovedAfterUse: true }, false],
  ['any-or-none', {}, false],
  ['any-or-none', { isRemovedAfterUse: true }, true],
  ['any', {}, true],
] as const)('a start that expects %s data may have %j: %s', async (expected, more, isAllowed) => {
  const inspection = { replacing: async () => ({ cause: 'it loads a backup', ...more }) };
  const code = await refuseReplacing(inspection, expected, 'shop db').catch(({ code }) => code);
  expect(code).toBe(isAllowed ? undefined : 'SERVICE_REPLACES_DATA');
});

async function causeOf(lines: string, persisted?: object): Promise<string | undefined> {
  const directory = scratch('holdfast-options-');
  if (persisted) writeFileSync(`${directory}/mysqld-auto.cnf`, JSON.stringify(persisted));
  const options = lines.split(' ').map((line) => {
    const [name = '', value = ''] = line.split('=');
    return { name, value };
  });
  const setup = new Setup(null, new AbortController().signal);
  setup.read = async (_cat, file = '') => readFileSync(file, 'utf8');
  return (await replacing({ directory } as Site, setup, options))?.cause;
}

it.each([
  ['innodb-force-recovery=6', 'innodb-force-recovery'],
  ['innodb-force-rec=4', 'innodb-force-recovery'],
  ['tc-heuristic-recover=ROLLBACK', 'tc-heuristic-recover'],
  ['wsrep-on wsrep-cluster-address=gcomm://db1,db2', 'wsrep-on'],
])('%s discards writes', async (lines, name) => {
  expect(await causeOf(lines)).toContain(`"${name}"`);
});

it.each([
  'innodb-force-recovery=6 innodb-force-recovery=1',
  'tc-heuristic-recover=OFF',
  'wsrep-on=ON wsrep-cluster-address=gcomm://',
  'wsrep-on=ON skip-wsrep-on wsrep-cluster-address=gcomm://db1',
  'wsrep-cluster-address=gcomm://db1',
])('%s does not', async (lines) => expect(await causeOf(lines)).toBeUndefined());

it('a variable that MySQL has persisted counts, in both layouts', async () => {
  const variables = { innodb_force_recovery: { Metadata: { User: 'root' }, Value: '6' } };
  for (const persisted of [
    { Version: 2, mysql_static_variables: variables },
    { Version: 1, mysql_server: { mysql_server_static_options: variables } },
  ])
    expect(await causeOf('innodb-force-recovery=0', persisted)).toContain('innodb-force-recovery');
});

it.each([
  '',
  "-- drop table t;\nALTER USER root@localhost IDENTIFIED BY 'a;drop \\' table';\nFLUSH PRIVILEGES;",
  'UPDATE `performance_schema`.`setup_consumers` SET enabled = 1; # truncate t;',
  '/* delete; */ create table if not exists m (n int) engine=memory; insert into m select * from t',
  '/*!40101 SET NAMES utf8 */;',
])('a script keeps all rows: %j', (script) => expect(keepsAllRows(script)).toBe(true));

it.each([
  'use shop;\nDROP TABLE IF EXISTS orders;',
  '/*!40000 DROP DATABASE shop*/;',
  'create or replace table orders (n int)',
  'insert into t values (1) on duplicate key update n = 1',
  'set statement max_statement_time=0 for delete from t',
  'call shop.reset()',
])('a script may not: %j', (script) => expect(keepsAllRows(script)).toBe(false));
