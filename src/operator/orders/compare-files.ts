/**
 * Has the standbys compare a group's local files before an operator moves it, because the operator may have edited or
 * repaired one a moment ago. The planner then decides from their heartbeats, as always.
 */
import { FILES_LEVEL } from '../../cluster/level.ts';
import type { GroupState } from '../../cluster/state.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { nodeView, preflightFor } from '../../detector/view.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { OF_FILES } from '../../lib/standby-warnings.ts';
import { withDeadline } from '../../linux/deadline.ts';
import { followersOf } from '../../planner/neighbours.ts';
import { mayHaveLocalFiles } from '../../resources/local-files/listing.ts';
import { isHeard } from '../context.ts';

/** A standby that is slower keeps its last verdict. */
const COMPARED_WITHIN_MS: Millis = 3_000;

export async function compareFilesNow(runtime: Runtime, group: GroupState): Promise<void> {
  const { driver, world } = runtime;
  const { state } = driver.replica;
  if (state.level < FILES_LEVEL || group.phase !== 'serving') return;
  const groups = [group, ...followersOf(state, group.definition.group)]
    .filter(({ definition }) => mayHaveLocalFiles(definition, world.agents))
    .map(({ definition }) => definition.group);
  const standbys = driver.members.all
    .map(({ node }) => node)
    .filter((node) => node !== group.owner && isHeard(runtime, node));
  const work = () =>
    Promise.allSettled(
      groups.flatMap((name) => standbys.map((node) => compareOn(runtime, node, name))),
    );
  await withDeadline({ clock: world.clock, timeoutMs: COMPARED_WITHIN_MS, work, late: () => [] });
}

/** Resolves when this node has heard the result in a heartbeat. */
async function compareOn(runtime: Runtime, node: NodeId, group: string): Promise<void> {
  const { driver, world } = runtime;
  const { code } = await runtime.questions.ask(node, { kind: 'compare-files', group });
  const isTold = () => {
    const view = driver.detection.view(world.clock.now(), [group]);
    const told = preflightFor(nodeView(view, node), group);
    if (!told?.eligible || told.code === 'SERVICE_NEED_MISSING') return true;
    return told.code === code || !(OF_FILES.includes(told.code) || OF_FILES.includes(code));
  };
  await runtime.until(isTold, COMPARED_WITHIN_MS);
}
