/**
 * Lists the TCP connections whose destination this machine translates, as it does for a container's published port.
 * Their sockets are in another network namespace, so only connection tracking knows them here.
 *
 * Reference: linux/netfilter/nfnetlink_conntrack.h.
 */
import { existsSync, readFileSync } from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { cLibrary } from '../native.ts';
import { askOn, attribute, attributes, NLM_F_DUMP, openNetlink } from './netlink.ts';
import type { Connection } from './tcp-packets.ts';

const NETLINK_NETFILTER = 12;
const IPCTNL_MSG_CT_GET = 0x101;
/** struct nfgenmsg */
const HEADER_BYTES = 4;
const [CTA_TUPLE_ORIG, CTA_STATUS, CTA_PROTOINFO, CTA_STATUS_MASK] = [1, 3, 4, 26];
const [CTA_TUPLE_IP, CTA_TUPLE_PROTO] = [1, 2];
const [CTA_IP_V4_SRC, CTA_IP_V4_DST, CTA_IP_V6_SRC, CTA_IP_V6_DST] = [1, 2, 3, 4];
const [CTA_PROTO_SRC_PORT, CTA_PROTO_DST_PORT] = [2, 3];
const [CTA_PROTOINFO_TCP, CTA_PROTOINFO_TCP_STATE] = [1, 1];
const IPS_DST_NAT = 0x20;
/** ESTABLISHED, FIN_WAIT, CLOSE_WAIT and LAST_ACK: the client may not know of an end yet. */
const STATES = [3, 4, 5, 6];

/** How many packets this machine has forwarded. No translated connection begins or ends while it stays the same. */
export function forwardedPackets(): number {
  const [names = [], values = []] = readFileSync('/proc/self/net/snmp', 'latin1')
    .split('\n', 2)
    .map((line) => line.split(' '));
  const hasIpv6 = existsSync('/proc/self/net/snmp6');
  const ipv6 = hasIpv6 ? readFileSync('/proc/self/net/snmp6', 'latin1') : '';
  const ofIpv6 = /^Ip6OutForwDatagrams\s+(\d+)/m.exec(ipv6)?.[1] ?? 0;
  return Number(values[names.indexOf('ForwDatagrams')]) + Number(ofIpv6);
}

/**
 * Gives each connection to `take`, with the addresses and ports that its client knows. It loads no kernel module on a
 * machine without connection tracking.
 *
 * @throws HoldfastError NETWORK_CHANGE_REFUSED
 */
export async function readTranslated(
  take: (connection: Connection) => 'more' | 'enough',
): Promise<void> {
  if (!existsSync('/proc/sys/net/netfilter/nf_conntrack_count')) return;
  // Linux before 5.15 ignores this filter.
  const status = Uint8Array.of(0, 0, 0, IPS_DST_NAT);
  const body = Buffer.concat([
    Buffer.alloc(HEADER_BYTES),
    attribute(CTA_STATUS, status),
    attribute(CTA_STATUS_MASK, status),
  ]);
  const fd = openNetlink(NETLINK_NETFILTER);
  try {
    const request = { type: IPCTNL_MSG_CT_GET, flags: NLM_F_DUMP, body };
    const { refusal } = await askOn(fd, request, (entry) => {
      const connection = connectionIn(entry);
      return connection === null ? 'more' : take(connection);
    });
    // EINVAL: the kernel lacks nf_conntrack_netlink. The local sockets are still worth their list.
    if (refusal === null || refusal === 'EINVAL') return;
    const context = { list: 'tracked connections', reason: refusal };
    throw new HoldfastError('NETWORK_CHANGE_REFUSED', context);
  } finally {
    cLibrary().close(fd);
  }
}

/** Null: the entry is no open TCP connection with a translated destination. */
function connectionIn(entry: Buffer): Connection | null {
  const fields = attributes(entry, HEADER_BYTES);
  if (((fields.get(CTA_STATUS)?.readUInt32BE() ?? 0) & IPS_DST_NAT) === 0) return null;
  const tcp = nested(nested(fields, CTA_PROTOINFO), CTA_PROTOINFO_TCP);
  if (!STATES.includes(tcp.get(CTA_PROTOINFO_TCP_STATE)?.[0] ?? 0)) return null;
  const original = nested(fields, CTA_TUPLE_ORIG);
  const [ips, ports] = [nested(original, CTA_TUPLE_IP), nested(original, CTA_TUPLE_PROTO)];
  const parts = [
    ips.get(CTA_IP_V4_DST) ?? ips.get(CTA_IP_V6_DST),
    ports.get(CTA_PROTO_DST_PORT),
    ips.get(CTA_IP_V4_SRC) ?? ips.get(CTA_IP_V6_SRC),
    ports.get(CTA_PROTO_SRC_PORT),
  ];
  return parts.every((part) => part !== undefined) ? Buffer.concat(parts).toString('hex') : null;
}

function nested(fields: ReadonlyMap<number, Buffer>, type: number): ReadonlyMap<number, Buffer> {
  return attributes(fields.get(type) ?? Buffer.alloc(0), 0);
}
