/** Many small workers take all memory of the owner. Each is smaller than the daemon. */
import { expect, it, onTestFinished } from 'vitest';
import { FailoverLab } from './failover-lab.ts';
import { openLab } from './open-lab.ts';

/** The score of each process that the kernel has killed. */
const KILLS = "dmesg | sed -n 's/.*Killed process .*oom_score_adj://p'";
const WORKER = "perl -e 'vec($x, 20e6, 8) = 1; sleep' >/dev/null 2>&1";
const FILL = `for i in $(seq 200); do [ -z "$(${KILLS})" ] || break; ${WORKER} & all="$all $!"; sleep 0.3; done
  kill $all 2>/dev/null; ${KILLS} | sort -u`;
const scoreOf = (pattern: string) => `cat /proc/$(pgrep -nf '${pattern}')/oom_score_adj`;

it('the kernel kills another process, and neither the daemon nor its guardian', async () => {
  const say = (): void => undefined;
  const lab = await openLab('kernel', { nodes: 3, luns: 1, say });
  onTestFinished(() => lab.down());
  const all = await FailoverLab.start({ lab, say, clients: false, bundled: true });
  const { id } = await all.served();
  const owner = lab.guest(id);
  const scores = ['holdfast[.]js run', 'guardian[.]js', 'ledger/serve[r]'].map(scoreOf);
  expect((await owner.ok(scores.join(';'))).trim().split(/\s+/)).toEqual(['-999', '-1000', '0']);
  expect((await owner.ok(FILL, 180_000)).trim()).toBe('0');
  expect(await all.cluster.node(id).daemon.isRunning()).toBe(true);
});
