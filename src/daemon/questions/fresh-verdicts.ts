/**
 * The leader's answer before an operator moves a group: it has all standbys compare the group's local files, and waits
 * until their heartbeats have brought the results. The planner then decides from those, as always.
 */
import { groupOf } from '../../cluster/queries.ts';
import { nodeView, preflightFor } from '../../detector/view.ts';
import type { GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { OF_FILES } from '../../lib/standby-warnings.ts';
import { withDeadline } from '../../linux/deadline.ts';
import type { Question, Reply } from '../../mesh/question.ts';
import type { OfKind } from '../events.ts';
import type { Runtime } from '../runtime.ts';

/** A standby that is slower keeps its last verdict. */
const COMPARED_WITHIN_MS: Millis = 3_000;

export async function renewVerdicts(
  runtime: Runtime,
  { kind, groups }: OfKind<Question, 'fresh-verdicts'>,
): Promise<Reply> {
  const { driver, world } = runtime;
  const view = driver.detection.view(world.clock.now(), groups);
  const asked = groups.flatMap((group) =>
    driver.members.all.flatMap(({ node }) => {
      const seen = nodeView(view, node);
      const isOwner = node === groupOf(driver.replica.state, group)?.owner;
      const isCandidate = seen?.state === 'alive' && preflightFor(seen, group)?.eligible;
      return isCandidate && !isOwner ? { node, group } : [];
    }),
  );
  const work = () =>
    Promise.allSettled(asked.map(({ node, group }) => renew(runtime, node, group)));
  await withDeadline({ clock: world.clock, timeoutMs: COMPARED_WITHIN_MS, work, late: () => [] });
  return { kind };
}

async function renew(runtime: Runtime, node: NodeId, group: GroupId): Promise<void> {
  const { driver, world } = runtime;
  const { code } = await runtime.questions.ask(node, { kind: 'compare-files', group });
  const isTold = () => {
    const view = driver.detection.view(world.clock.now(), [group]);
    const told = preflightFor(nodeView(view, node), group);
    // A refusal and this warning both take the place of the result.
    if (!told?.eligible || told.code === 'SERVICE_NEED_MISSING') return true;
    return told.code === code || !(OF_FILES.includes(told.code) || OF_FILES.includes(code));
  };
  await runtime.until(isTold, COMPARED_WITHIN_MS);
}
