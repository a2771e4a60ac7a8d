/** When a monitor audits the data, with the real PostgreSQL. */
import { expect, it, vi } from 'vitest';
import { service as postgresql } from '../../../src/resources/services/postgresql/program.ts';
import { A_MINUTE_PASSES, runService } from '../support/service-run.ts';

it('a clean audit counts until a minute is over, or a file or a need changes', {
  timeout: 180_000,
}, async () => {
  const inspect = vi.fn(postgresql.inspect);
  const { act, shell } = await runService('postgresql', { ...postgresql, inspect });
  const isAudited = async () => {
    inspect.mockClear();
    await act('monitor');
    return inspect.mock.calls.length > 0;
  };
  const untilCalm = () => expect.poll(isAudited, { timeout: 30_000 }).toBe(false);
  await shell(
    `mkdir $data/d; echo "include_dir 'd'" >> $data/postgresql.conf; touch $data/d/a.conf
    mv $data/pg_ident.conf $data/ident
    echo "include_if_exists '$home/own'" >> $data/postgresql.conf
    echo "ident_file = '$data/ident'" >> $data/postgresql.conf`,
  );
  for (const change of [
    A_MINUTE_PASSES,
    'echo >> $data/pg_hba.conf',
    'echo >> $data/d/a.conf',
    'touch $data/d/b.conf',
    'touch $home/own',
    'echo >> $data/ident',
    'touch $data/pg_tblspc',
    `su postgres -c "$run+bin/psql -h $run -c 'create extension citext'"`,
  ]) {
    await untilCalm();
    await shell(change);
    expect(await isAudited(), change).toBe(true);
  }
  await untilCalm();
  await shell('echo nonsense >> $data/d/a.conf');
  expect([await isAudited(), await isAudited(), await isAudited()]).toEqual([true, true, true]);
});
