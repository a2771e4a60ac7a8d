/** Names the receivers of notifications that fail. With `--notify`, every node first sends a trial alert. */
import { PROBLEMS } from '../../lib/problems.ts';
import type { MemberStatus, NotificationTrial } from '../../operator/api/operator.ts';
import { receiverAlerts } from '../../operator/api/receiver-alerts.ts';
import { type Findings, findingsOf } from './finding.ts';

export const NOTIFICATIONS = 'notifications';
const { good, warning, failure } = findingsOf(NOTIFICATIONS);
const { remedy } = PROBLEMS.NOTIFICATION_FAILED;

/** What the nodes know from their last deliveries. */
export function checkReceivers(members: readonly MemberStatus[]): Findings {
  return members.flatMap(receiverAlerts).map(({ text }) => warning(text, remedy));
}

/** One finding for each node and receiver. Any node may become the one that sends, so each must pass. */
export function checkTrials(trials: readonly NotificationTrial[]): Findings {
  return trials.flatMap(({ node, receivers, problem }) => {
    if (problem !== null)
      return failure(
        `${node} has not confirmed a trial alert: ${problem}`,
        `run \`holdfast why ${node}\``,
      );
    if (receivers.length === 0)
      return failure(
        `${node} has no receiver, so no alert is sent while it leads`,
        'add `notifications:` to its file, and restart its daemon',
      );
    return receivers.map(({ receiver, detail }) =>
      detail === null
        ? good(`${node} has sent a trial alert to ${receiver}`)
        : failure(`${node} could not send a trial alert to ${receiver}: ${detail}`, remedy),
    );
  });
}
