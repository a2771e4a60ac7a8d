/**
 * Decides what a user may do. It uses the uid and the groups that the kernel recorded for the connection, and
 * nothing from the request.
 *
 * Without configured groups, every user who can connect may do everything. With groups, root, the daemon's own user
 * and the admin group may do everything. The read-only group may only ask.
 */

import type { PeerCredentials } from '../../linux/host/peer-credentials.ts';
import type { SocketRights } from './socket.ts';

export type Access = 'admin' | 'read-only' | 'none';

/** Numbers of groups; null: not configured. */
export type AccessRules = {
  readonly adminGroup: number | null;
  readonly readOnlyGroup: number | null;
};

export const OPEN: AccessRules = { adminGroup: null, readOnlyGroup: null };

export function accessOf(peer: PeerCredentials, rules: AccessRules, ownUid: number): Access {
  const { adminGroup, readOnlyGroup } = rules;
  if (adminGroup === null && readOnlyGroup === null) return 'admin';
  if (peer.uid === 0 || peer.uid === ownUid) return 'admin';
  if (adminGroup !== null && peer.groups.includes(adminGroup)) return 'admin';
  return readOnlyGroup !== null && peer.groups.includes(readOnlyGroup) ? 'read-only' : 'none';
}

/** The group and the mode of the socket, which decide who can connect. */
export function socketRights({ adminGroup, readOnlyGroup }: AccessRules): SocketRights {
  // A file has only one group. With a second group, all users may connect, and `accessOf` alone decides.
  return { group: adminGroup, mode: readOnlyGroup === null ? 0o660 : 0o666 };
}
