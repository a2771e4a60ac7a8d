/** The demo as root: the README's `shop.yaml` in the native laboratory, with a real iSCSI target and PostgreSQL. */
import { formatCommand, openServiceLab } from '../../../benchmarks/clients/cluster.ts';
import { PASSWORD, postgresql } from '../../../benchmarks/clients/services.ts';
import { buildClients, LONG_COMMAND_MS } from '../../../benchmarks/clients/trial.ts';
import type { Timeouts } from '../../../src/cluster/timing.ts';
import { durationText } from '../../../src/lib/duration.ts';
import { FailoverLab } from '../lab/failover-lab.ts';
import { startGroup } from '../lab/loop/site.ts';
import { type LabStage, labStage } from './lab-stage.ts';
import { PostgresqlClients } from './postgresql-clients.ts';
import { readShop } from './shop-file.ts';

export async function nativeStage(
  say: (line: string) => void,
  timeouts: Timeouts,
): Promise<LabStage> {
  const lab = await openServiceLab(postgresql, 1, say);
  try {
    say('booted an iSCSI target and three nodes, in namespaces of this machine');
    const program = await buildClients(postgresql, lab.directory);
    const { group, address, mountPoint } = readShop(await lab.diskParameters(0));
    const { name } = group;
    await lab.guest(1).ok(formatCommand(0), LONG_COMMAND_MS);
    const { detectionMs, leaseMs } = timeouts;
    say(
      `forming a cluster (detection ${durationText(detectionMs)}, lease ${durationText(leaseMs)})`,
    );
    const all = await FailoverLab.start({
      lab,
      clusterName: name,
      groupName: name,
      groups: [],
      timeouts,
      clients: false,
      bundled: true,
      say: () => {},
    });
    await all.whole();
    say("applying the README's shop.yaml with the LUN of that target, which creates the database");
    const place = { lab, group: name, index: 0, address, directory: mountPoint };
    await startGroup(all, group, postgresql.workload, place);
    await all.cluster.settled();
    const login = { address, secret: PASSWORD };
    const clients = new PostgresqlClients({ client: lab.client, program, login });
    return {
      ...labStage(all),
      mode: 'native',
      groupText: `the group "${name}": a disk, a file system, a floating IP and PostgreSQL`,
      clients,
      async down() {
        clients.stop();
        await lab.down();
      },
    };
  } catch (error) {
    await lab.down();
    throw error;
  }
}
