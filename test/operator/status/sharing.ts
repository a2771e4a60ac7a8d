/** What clients get when they share answers. The tests run each function with and without a mutant. */
import {
  createOperatorView,
  type OperatorViewOptions,
} from '../../../src/operator/operator-view.ts';
import { bytesOf } from '../../../src/operator/server/disclosure.ts';
import { setMode } from '../../tools/simulation/faults/operators.ts';
import type { Machine } from '../../tools/simulation/machine.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';

export const viewOn = ({ runtime }: Machine) =>
  createOperatorView(runtime, { version: '1' } as OperatorViewOptions);

async function withCluster<T>(run: (cluster: ScenarioCluster) => Promise<T>): Promise<T> {
  const cluster = new ScenarioCluster({ nodes: 3, trusting: true, leaseMs: 3_000 });
  cluster.start();
  try {
    await cluster.clock.until(() => cluster.serving() !== null, 10_000);
    return await run(cluster);
  } finally {
    await cluster.end();
  }
}

/** Three clients ask together. When the first has its answer, the state changes, and a fourth client asks. */
export function modesAroundAWrite() {
  return withCluster(async (cluster) => {
    const machine = cluster.machine('node1');
    const view = viewOn(machine);
    const ask = () => view.status({ current: false });
    const early = [ask(), ask(), ask()];
    await early[0];
    // A commit would take turns of the loop, in which the other two would get their answers.
    const { replica } = machine.driver;
    Object.defineProperty(replica, 'state', { value: { ...replica.state, mode: 'maintenance' } });
    const answers = await Promise.all([...early, ask()]);
    return { modes: answers.map(({ data }) => data.mode), built: new Set(answers).size };
  });
}

/** The leader has committed a write that a follower has not applied yet. Two clients of the follower then read. */
export function readsOnALaggingNode() {
  return withCluster(async (cluster) => {
    const leader = cluster.machine(cluster.machine('node1').driver.raft.leader ?? '');
    const follower = cluster.machine(leader.name === 'node3' ? 'node2' : 'node3');
    for (const over of follower.driver.config.interconnects) cluster.cut(follower.name, over, true);
    setMode(leader, { kind: 'cluster' }, 'maintenance');
    await cluster.clock.until(() => leader.driver.replica.state.mode === 'maintenance', 1_000);
    const view = viewOn(follower);
    const own = await view.status({ current: false });
    cluster.healAll();
    const current = Promise.all([view.status({ current: true }), view.status({ current: true })]);
    await cluster.clock.advance(1_500);
    return {
      own: own.data.mode,
      current: (await current).map(({ stale, data }) => ({ stale, mode: data.mode })),
    };
  });
}

/** Whether each one sees the password. The admin gets the bytes first. */
export async function whoSeesThePassword() {
  const answer = { data: { type: 'application', parameters: { token: 'hunter2' } } };
  const sees = (access: 'admin' | 'read-only') => bytesOf(answer, access).includes('hunter2');
  return { admin: sees('admin'), reader: sees('read-only') };
}
