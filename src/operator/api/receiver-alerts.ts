/** The alert about a receiver of notifications that fails, and the node that can still tell it. */
import type { Alert, ClusterStatus, MemberStatus } from './operator.ts';

/** A trial that arrives ends the alert. */
const COMMAND = 'holdfast doctor --notify';

export function receiverAlerts({ node, receivers }: MemberStatus): Alert[] {
  return (receivers?.failing ?? []).map(({ receiver, detail }) => ({
    level: 'warning',
    kind: 'node',
    name: node,
    text: `${node} cannot send notifications to ${receiver}: ${detail}`,
    command: COMMAND,
  }));
}

export function isAboutReceiver({ command }: Alert): boolean {
  return command === COMMAND;
}

/** A leader whose receivers all fail cannot report that. The first other node that may still reach one does. */
export function tellsForLeader({ node, leader, members }: ClusterStatus, alert: Alert): boolean {
  if (!isAboutReceiver(alert) || alert.name !== leader) return false;
  const isMute = ({ receivers }: MemberStatus) => receivers?.working === 0;
  const deputy = members.find((member) => member.state === 'alive' && !isMute(member));
  return (
    deputy?.node === node && members.some((member) => member.node === leader && isMute(member))
  );
}
