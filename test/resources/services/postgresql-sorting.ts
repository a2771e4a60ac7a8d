/**
 * PostgreSQL on a node that sorts text differently. Each supported version must pass. The tests change what the data
 * say of their last node; `tools/lab/stage/other-collation.long.test.ts` has nodes that really differ.
 */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { acceptedNode, type Sorting } from '../../../src/cluster/service-data.ts';
import { Setup } from '../../../src/resources/services/setup.ts';
import { runService } from '../support/service-run.ts';
import { AS_OWNER, PSQL, WELL } from './postgresql-start.ts';

const DIFFERS = 'SERVICE_COLLATION_DIFFERS';
const LOCALE = `zz_ZZ${process.pid}.utf8`;
const OLDER = { libc: '2.17', icu: 'libicui18n.so.50.2' };
const SHOP = `create database shop template template0 locale '${LOCALE}'`;

async function serving(type: string) {
  cpSync('/usr/lib/locale/C.utf8', `/usr/lib/locale/${LOCALE}`, { recursive: true });
  onTestFinished(() => rmSync(`/usr/lib/locale/${LOCALE}`, { recursive: true }));
  const service = await runService(type);
  const { data, records, shell, newAgent, definition, context } = service;
  const file = `${data}/holdfast.sorting`;
  const recorded = () => {
    const expected = records.expected(type);
    return expected.kind === 'recorded' ? expected.record.sorting : undefined;
  };
  return {
    ...service,
    file,
    recorded,
    sql: (statement: string) => shell(`${PSQL} -c "$statement"`, { statement }),
    standby: () => newAgent().preflight(definition, context),
    sortedWith(rules: Partial<Sorting>): void {
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ...rules }));
      const sorting = recorded();
      if (sorting) records.change(type, { sorting: { ...sorting, ...rules } });
    },
  };
}

export function postgresqlSorting(type: string): void {
  describe(`the collations of ${type}`, { timeout: 180_000 }, () => {
    it('bar no node if the data use only C, POSIX, C.UTF-8 and the builtin provider', async () => {
      const { act, sql, standby, sortedWith } = await serving(type);
      await sql('create table t (a text collate "C" unique, b text collate "POSIX" unique)');
      await sql("create database plain template template0 locale 'C'");
      if (Number(await sql('show server_version_num')) >= 17_0000)
        await sql(`${SHOP} locale_provider builtin builtin_locale 'C.UTF-8'`);
      expect(await act('monitor')).toMatchObject(WELL);
      await act('kill');
      sortedWith(OLDER);
      expect(await standby()).toMatchObject({ status: 0, code: null });
      expect(await act('start')).toMatchObject(WELL);
      expect(await act('monitor')).toMatchObject(WELL);

      // A node that sorts alike opens the data only once.
      await act('kill');
      const run = vi.spyOn(Setup.prototype, 'run');
      onTestFinished(() => run.mockRestore());
      expect(await act('start')).toMatchObject(WELL);
      expect(JSON.stringify(run.mock.calls)).not.toContain('--single');
    });

    it.each<[string, string, Partial<Sorting>]>([
      ['a database', SHOP, { libc: OLDER.libc }],
      ['a database, under the same version', SHOP, { orders: { [LOCALE]: 'other' } }],
      [
        'a database of ICU',
        "create database shop template template0 locale_provider icu icu_locale 'de'",
        { icu: OLDER.icu },
      ],
      [
        'a column',
        `create collation own (locale = '${LOCALE}'); create table t (a text collate own)`,
        { libc: OLDER.libc },
      ],
      [
        'an index of ICU',
        `create table t (a text); do $$ begin execute format('create index on t (a collate %I)',
          (select collname from pg_collation where collprovider = 'i' order by oid limit 1)); end $$`,
        { icu: OLDER.icu },
      ],
    ])('bar a node after a crash that no monitor has preceded: %s', async (_, statement, rules) => {
      const { act, sql, records, sortedWith, standby } = await serving(type);
      await sql(statement);
      await act('kill');
      sortedWith(rules);
      expect(await act('start')).toMatchObject({ status: 5, code: DIFFERS });
      await expect(sql('select')).rejects.toThrow();

      records.change(type, { collationOf: 'node1' });
      expect(await act('start')).toMatchObject(WELL);
      expect(acceptedNode(records.expected(type))).toBeUndefined();
      expect(await act('monitor')).toMatchObject(WELL);
      await act('stop');
      expect(await standby()).toMatchObject({ status: 0, code: null });
      sortedWith(rules);
      expect(await standby()).toMatchObject({ status: 5, code: DIFFERS });
    });

    it('do not follow an upgrade of the owner, nor give way to any other acceptance', async () => {
      const service = await serving(type);
      const { act, sql, records, recorded, sortedWith, agent, definition, context } = service;
      await sql(SHOP);
      await act('monitor');
      sortedWith(OLDER);
      expect(await act('monitor')).toMatchObject({ status: 190, code: DIFFERS });
      expect(recorded()).toMatchObject(OLDER);
      expect(await agent.checkPresent(definition, context)).toMatchObject({ code: DIFFERS });
      await act('stop');
      records.change(type, { collationOf: 'node2' });
      expect(await service.standby()).toMatchObject({ missing: `locale ${LOCALE}` });
      expect(await act('start')).toMatchObject({ code: DIFFERS });
      expect(acceptedNode(records.expected(type))).toBe('node2');
      records.accept(type);
      await service.expectRefusal(DIFFERS, /the database shop .* glibc 2\.17.*--collation node1/);
      expect(records.expected(type)).toEqual({ kind: 'any' });
    });

    it('are taken from the catalogs of data that come from another machine', async () => {
      const { act, sql, shell, records, file } = await serving(type);
      await sql(SHOP);
      await sql("update pg_database set datcollversion = '2.17' where datname = 'shop'");
      await act('stop');
      await shell(`${AS_OWNER} rm ${file} $data/holdfast.id`);
      records.accept(type);
      const detail = expect.stringMatching(/the database shop .* with version 2\.17/);
      expect(await act('start')).toMatchObject({ code: DIFFERS, detail });
      expect(await act('start')).toMatchObject({ code: DIFFERS, detail });

      records.change(type, { collationOf: 'node1' });
      expect(await act('start')).toMatchObject(WELL);
      expect(await act('monitor')).toMatchObject({ status: 190, code: DIFFERS, detail });
      await sql('alter database shop refresh collation version');
      expect(await act('monitor')).toMatchObject(WELL);
    });

    it('are recorded for a server that an earlier release has started', async () => {
      const { act, sql, file, recorded } = await serving(type);
      await sql(SHOP);
      rmSync(file);
      expect(recorded()).toBeUndefined();
      expect(await act('monitor')).toMatchObject(WELL);
      const use = { provider: 'libc', locale: LOCALE, of: 'the database shop' };
      expect(recorded()?.uses).toContainEqual(use);
      expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject(recorded() ?? {});
    });
  });
}
