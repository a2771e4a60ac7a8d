/**
 * A short text that changes when a status does. A client that shows the status asks for this text regularly, and loads
 * the status only if the text differs.
 *
 * The digest leaves out the times that run by themselves, such as the age of a heartbeat. An alert that counts down
 * does change it. A new field counts unless it is left out here, so a mistake costs bytes and hides no change.
 */
import { hash } from 'node:crypto';
import type { Answer, ClusterStatus, GroupStatus, MemberStatus } from './operator.ts';

/** `appliedIndex` counts too, so the digest also changes with the history. */
export function digestOf({ data, stale, appliedIndex }: Answer<ClusterStatus>): string {
  const members = data.members.map(steadyMember);
  const groups = data.groups.map(steadyGroup);
  const text = JSON.stringify([stale, appliedIndex, { ...data, members, groups }]);
  return hash('sha256', text, 'base64url');
}

/** Keeps the difference between a time and none. */
const stopped = (ms: number | null | undefined) => (typeof ms === 'number' ? 0 : ms);

function steadyMember(member: MemberStatus) {
  const { links, lapses } = member;
  return {
    ...member,
    links: links.map((link) => ({ ...link, silentMs: stopped(link.silentMs) })),
    lapses: lapses && { ...lapses, agoMs: 0 },
  };
}

function steadyGroup(group: GroupStatus) {
  const { local, unservedMs, wait, ownerWait } = group;
  return {
    ...group,
    local: { ...local, leaseRemainingMs: stopped(local.leaseRemainingMs) },
    unservedMs: stopped(unservedMs),
    wait: wait && steadyWait(wait),
    ownerWait: ownerWait && steadyWait(ownerWait),
  };
}

function steadyWait(wait: { readonly leftMs: number | null }) {
  return { ...wait, lastedMs: 0, leftMs: stopped(wait.leftMs) };
}
