/** Where to find the dashboards of the other nodes. It uses no DOM, so its tests need no browser. */
import type { MemberStatus } from '../../operator/api/operator.ts';

export type KnownMember = Pick<MemberStatus, 'node' | 'self' | 'addresses'>;
type Member = KnownMember & Partial<Pick<MemberStatus, 'state'>>;

/** `href` is null if this page is that of `holdfast dashboard`, which no other machine can reach. */
export type OtherNode = Readonly<{ node: string; href: string | null }>;

/**
 * The nodes that were alive, or all others if none was. The cluster does not know the addresses of its dashboards. So a
 * link has the port of this page, and names its node in the way in which `page` names this one.
 */
export function otherNodes(members: readonly Member[], page: URL): readonly OtherNode[] {
  const self = members.find((member) => member.self);
  const others = members.filter((member) => !member.self);
  const alive = others.filter(({ state }) => state === 'alive');
  return (alive.length > 0 ? alive : others).map((member) => {
    if (page.protocol !== 'https:') return { node: member.node, href: null };
    const port = page.port === '' ? '' : `:${page.port}`;
    return { node: member.node, href: `https://${hostOf(member, self, page.hostname)}${port}/` };
  });
}

/** By its address on the same interconnect, by its name in the same domain, or else by its bare name. */
function hostOf({ node, addresses }: Member, self: Member | undefined, ownHost: string): string {
  const hostIn = (address = '') => address.replace(/:\d+$/, '');
  const [over = ''] =
    Object.entries(self?.addresses ?? {}).find(([, address]) => hostIn(address) === ownHost) ?? [];
  if (addresses[over] !== undefined) return hostIn(addresses[over]);
  const prefix = `${self?.node.toLowerCase()}.`;
  return ownHost.startsWith(prefix) ? `${node}.${ownHost.slice(prefix.length)}` : node;
}
