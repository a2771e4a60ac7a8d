/** What a route gets, and the part of the status that its user may see. */
import { HoldfastError } from '../lib/error.ts';
import { narrowed } from '../operator/api/alerts.ts';
import type { Answer, ClusterStatus } from '../operator/api/operator.ts';
import type { FollowedOrders, Order } from './followed-orders.ts';
import { ALL, may, type Role, type User } from './page/roles.ts';
import type { Author, SharedDaemon } from './shared-daemon.ts';

export type Asked = Readonly<{
  daemon: SharedDaemon;
  orders: FollowedOrders;
  /** The page's name for the order in this request. Null: the sender will not ask for the result. */
  orderId: string | null;
  user: User;
  author: Author;
  /** The group or the node in the path. */
  name: string;
  body: unknown;
}>;

/** Groups and volumes share one name space, so a role may name either. */
export function isVisible(
  user: User,
  about: { readonly group?: string | null; readonly volume?: string | undefined },
): boolean {
  const name = about.group ?? about.volume;
  return name === undefined || may(user, 'look', name);
}

export function demand(user: User, role: Role, group: string): void {
  if (!may(user, role, group)) throw new HoldfastError('ROLE_MISSING', { role, group });
}

export async function status({ daemon, user }: Asked) {
  return visiblePart(await daemon.get('status', {}), user);
}

export function visiblePart(whole: Answer<ClusterStatus>, user: User): Answer<ClusterStatus> {
  if (may(user, 'look', ALL)) return whole;
  const groups = whole.data.groups
    .filter((group) => isVisible(user, group))
    // The planner's explanation may name any group.
    .map((group) => ({
      ...group,
      candidates: group.candidates.map((candidate) => ({
        ...candidate,
        ...(candidate.displaces && { displaces: [] }),
        why: candidate.code ?? '',
      })),
    }));
  const volumes = whole.data.volumes?.filter((volume) => isVisible(user, volume));
  // `waits` and `refused` may name any group.
  const members = whole.data.members.map((member) => ({ ...member, waits: '' }));
  return { ...whole, data: narrowed(whole.data, { groups, volumes, members, refused: [] }) };
}

/** Has an accepted order followed to its end. It is about the group in the path. */
export function follow(asked: Asked, steps: Pick<Order, 'finish' | 'remarks'>): void {
  const { orders, orderId: id, user, name: scope } = asked;
  if (id === null) return;
  orders.follow({ id, account: user.name, scope, status: () => status(asked), ...steps });
}
