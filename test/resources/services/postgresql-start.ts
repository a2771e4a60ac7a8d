/** What makes a start of PostgreSQL fast. Each supported version must pass. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { service as postgresql } from '../../../src/resources/services/postgresql/program.ts';
import { Setup } from '../../../src/resources/services/setup.ts';
import { prepareService } from '../support/service-run.ts';

export const AS_OWNER =
  'setpriv --reuid=$(stat -c %u $data) --regid=$(stat -c %g $data) --clear-groups';
export const PSQL = `${AS_OWNER} $run+bin/psql -XAtw -h $run -d postgres`;
export const WELL = { status: 0, detail: '' };

/** A stopped server with these settings. Its monitor has left the memo. */
async function audited(type: string, script = ':') {
  const probe = vi.fn(postgresql.probe);
  const service = await prepareService(type, { service: { ...postgresql, probe } });
  const { act, shell } = service;
  await act('start');
  await shell(`cd $data; ${script}`);
  expect(await act('monitor')).toMatchObject(WELL);
  await act('stop');
  const ask = vi.spyOn(Setup.prototype, 'ask');
  onTestFinished(() => ask.mockRestore());
  probe.mockClear();
  return {
    ...service,
    probe,
    hasAskedParser: () => JSON.stringify(ask.mock.calls).includes('"-C"'),
    show: async (name: string) => (await shell(`${PSQL} -c 'show ${name}'`)).trim(),
  };
}

const include = (line: string) => `echo "${line}" >> postgresql.conf`;
const CHANGE = 'echo synchronous_commit = remote_write >>';

export function postgresqlStart(type: string): void {
  describe(`the start of ${type}`, { timeout: 180_000 }, () => {
    it('asks neither the parser nor the server, if no setting has changed', async () => {
      const before = `mkdir conf.d; echo work_mem = 5MB > conf.d/a.conf; ${include("include_dir 'conf.d'")}`;
      const { act, probe, hasAskedParser, show } = await audited(type, before);
      expect(await act('start')).toMatchObject(WELL);
      expect([hasAskedParser(), probe.mock.calls]).toEqual([false, []]);
      expect(await show('work_mem')).toBe('5MB');
    });

    it.each([
      ['the main file', ':', 'postgresql.conf'],
      ['the file of ALTER SYSTEM', ':', 'postgresql.auto.conf'],
      ['an included file', `touch a; ${include('INCLUDE a')}`, 'a'],
      [
        'a file of a nested include',
        `echo "include 'b'" > a; touch b; ${include('include = a')}`,
        'b',
      ],
      [
        'a new file in an included directory',
        `mkdir d; ${include("include_dir 'd'")}`,
        'd/new.conf',
      ],
      ['a file that only this node has', include("include_if_exists '$home/own'"), '$home/own'],
      [
        'a file with a quote in its name',
        `touch "a'b"; ${include("include_if_exists 'a''b'")}`,
        `"a'b"`,
      ],
    ])('sees a change in %s', async (_, before, file) => {
      const { act, shell, show } = await audited(type, before);
      await shell(`cd $data; ${CHANGE} ${file}`);
      expect(await act('start')).toMatchObject(WELL);
      expect(await show('synchronous_commit')).toBe('remote_write');
    });

    it('is refused if an included file, which had no settings, is missing', async () => {
      const { shell, expectRefusal } = await audited(type, `touch a; ${include('include a')}`);
      await shell('rm $data/a');
      await expectRefusal('SERVICE_SETUP_FAILED', 'could not open configuration file');
    });

    it.each([
      ['torn', 'truncate -s 20 holdfast.memo'],
      ['a pipe', 'rm holdfast.memo; mkfifo holdfast.memo'],
    ])('asks the parser if the memo is %s', async (_, damage) => {
      const { act, shell, hasAskedParser } = await audited(type);
      await shell(`cd $data; ${damage}`);
      expect(await act('start')).toMatchObject(WELL);
      expect(hasAskedParser()).toBe(true);
    });

    it.each([
      ['off', 'by default', ':'],
      ['try', 'if the user says so', include('Recovery_Prefetch = try')],
      ['try', 'for a standby', 'touch standby.signal'],
    ])('has recovery_prefetch %s %s', async (value, _, script) => {
      const { act, shell, show } = await audited(type);
      await shell(`cd $data; ${script}`);
      await act('start');
      expect(await show('recovery_prefetch')).toBe(value);
    });

    it('exits after a crash, whatever its settings say', async () => {
      const { act, shell } = await audited(type, include('restart_after_crash = on'));
      await act('start');
      await shell(
        `kill -KILL $(pgrep -P $(head -n1 $data/postmaster.pid) -f 'background [w]riter')`,
      );
      await expect
        .poll(() => act('monitor'), { timeout: 30_000 })
        .toMatchObject({ code: 'APPLICATION_EXITED' });
    });

    it('can be stopped in its own recovery after a crash', async () => {
      // Only a server that an earlier release has started restarts itself.
      const launchOptions = async () => [];
      const { act, shell } = await prepareService(type, {
        service: { ...postgresql, launchOptions },
      });
      await act('start');
      await shell(`${PSQL} -c 'create table kept as select 1'`);
      // A pipe in place of a file holds the recovery at its beginning, until the stop has reached it.
      await shell(`cd $data; server=$(head -n1 postmaster.pid); file=pg_logical/replorigin_checkpoint
        mv $file saved; mkfifo -m 666 $file
        writer() { pgrep -P $server -f 'background [w]riter'; }
        kill -KILL $(writer)
        exec > $file; mv saved $file
        until next=$(writer); do :; done
        kill -INT $server
        while [ -e /proc/$next ]; do :; done
        cat $file`);
      expect(await act('stop')).toMatchObject({
        status: 0,
        detail: expect.stringContaining('crash recovery'),
      });
      expect(await act('start')).toMatchObject(WELL);
      expect(await shell(`${PSQL} -c 'table kept'`)).toBe('1\n');
    });

    it('reads the pages again that a database with pg_prewarm had in its cache', async () => {
      const preload = `echo "shared_preload_libraries = 'pg_prewarm'" >> postgresql.conf`;
      const { act, shell } = await audited(type, preload);
      await act('start');
      await shell(`${PSQL} -c 'create extension pg_buffercache' -c 'create table hot as select 1'`);
      await act('stop');
      await act('start');
      const cached = `select count(*) from pg_buffercache where relfilenode = pg_relation_filenode('hot')`;
      await expect.poll(() => shell(`${PSQL} -c "${cached}"`), { timeout: 30_000 }).toBe('1\n');
    });
  });
}
