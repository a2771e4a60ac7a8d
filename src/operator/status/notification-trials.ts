/** Has every member send a trial alert to each of its receivers, for `holdfast doctor --notify`. */

import { TRIAL_LEVEL } from '../../cluster/level.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { type HoldfastError, plain } from '../../lib/error.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { NotificationTrial } from '../api/operator.ts';
import { askNode, viewOf } from '../context.ts';
import { TRIAL_LIMIT_MS } from '../notify/notifier.ts';

/** The limit of a request on the socket is longer. */
const REPLY_LIMIT_MS = TRIAL_LIMIT_MS + 2_000;

export function notificationTrials(runtime: Runtime): Promise<NotificationTrial[]> {
  const { nodes } = viewOf(runtime);
  const trialOn = async (node: NodeId): Promise<NotificationTrial> => {
    const untried = (problem: string) => ({ node, receivers: [], problem });
    // An older daemon cannot read the question.
    if ((nodes[node]?.level ?? TRIAL_LEVEL) < TRIAL_LEVEL)
      return untried('it runs an older release');
    return await askNode(runtime, node, { kind: 'trial-alert' }, REPLY_LIMIT_MS).then(
      ({ receivers }) => ({ node, receivers, problem: null }),
      ({ context }: HoldfastError) => untried(plain(context['detail'])),
    );
  };
  return Promise.all(runtime.driver.members.all.map(({ node }) => trialOn(node)));
}
