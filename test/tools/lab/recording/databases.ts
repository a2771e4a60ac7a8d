/** Compares the two legs of a replicated database by their rows. No program of Holdfast takes part. */
import { messageOf } from '../../../../src/lib/error.ts';
import type { Machine } from '../lab.ts';
import { localPsql, PSQL } from '../psql.ts';
import { LEG_NODES } from '../setups/replicated.ts';
import { loginOf } from '../workloads/databases.ts';
import type { LegComparison, WatchedGroup } from './record.ts';

const LIMIT_MS = 120_000;
/** A client that rewrites a table ends the standby's query. */
const TRIES = 3;
/** Each transaction of the workloads locks one of these first. Readers go on, so the standby does not see the lock. */
const HOLD_WRITERS = `select format('lock %I in exclusive mode', tablename) from pg_tables
  where tablename in ('pgbench_accounts', 'accounts') \\gexec`;
const SUMS = `select format('select %L, count(*), sum(hashtext(t::text)) from %I t',
  :'side' || ' ' || tablename, tablename)
  from pg_tables where schemaname = 'public' \\gexec`;

/** The writers wait meanwhile. */
export async function compareDatabases(
  group: WatchedGroup,
  owner: Machine,
): Promise<LegComparison> {
  const standby = loginOf({
    address: `10.99.1.${10 + (LEG_NODES.find((id) => id !== owner.id) ?? 0)}`,
  });
  const script = `cd /; cat > /tmp/standby.sql <<'END'
    select format($q$do $$ begin while pg_last_wal_replay_lsn() < %L
      loop perform pg_sleep(0.01); end loop; end $$$q$, :'end') \\gexec
    select 'recovers', pg_is_in_recovery();
    ${SUMS}
END
    ${localPsql(group.name)} -q --set=ON_ERROR_STOP=1 --set=side=primary <<'END'
    begin; ${HOLD_WRITERS}
    select pg_current_wal_flush_lsn() as end \\gset
    \\setenv END :end
    \\! ${PSQL} -XAtq --set=side=standby --set=end=$END --set=ON_ERROR_STOP=1 -f /tmp/standby.sql '${standby}' 2>&1
    ${SUMS}
END`;
  let comparison: LegComparison = { group: group.name, differing: [], problem: 'nobody tried' };
  for (let tries = 0; tries < TRIES && comparison.problem !== null; tries += 1) {
    const found = await owner
      .ok(script, LIMIT_MS)
      .then(judge, (error: unknown) => ({ problem: messageOf(error) }));
    comparison = { ...comparison, ...found };
  }
  return comparison;
}

function judge(output: string): Omit<LegComparison, 'group'> {
  const [primary = [], standby = []] = ['primary', 'standby'].map((side) =>
    [...output.matchAll(new RegExp(`^${side} (.*)$`, 'gm'))].map(([, sums = '']) => sums),
  );
  if (primary.length === 0 || !output.includes('recovers|t') || /ERROR|FATAL/.test(output))
    return { differing: [], problem: output.slice(-400) };
  const differing = new Set(primary).symmetricDifference(new Set(standby));
  const tables = [...new Set([...differing].map((sums) => sums.split('|')[0] ?? ''))];
  return { differing: [], tables, problem: null };
}
