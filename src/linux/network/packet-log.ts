/**
 * Receives the packets that an nftables rule logs to a group. They wait in the kernel until they are read, and the
 * kernel drops what does not fit. The socket stays open, because closing it blocks.
 *
 * Reference: nft(8), "LOG STATEMENT"; linux/netfilter/nfnetlink_log.h.
 */

import { HoldfastError } from '../../lib/error.ts';
import { callInThreadPool, cLibrary } from '../native.ts';
import { SOL_SOCKET } from '../socket-constants.ts';
import { askOn, attribute, attributes, openNetlink, uint32 } from './netlink.ts';

const NETLINK_NETFILTER = 12;
const [NFULNL_MSG_PACKET, NFULNL_MSG_CONFIG] = [0x400, 0x401];
const [NFULA_CFG_CMD, NFULA_CFG_MODE, NFULA_CFG_QTHRESH] = [1, 2, 5];
const NFULNL_CFG_CMD_BIND = 1;
const NFULNL_COPY_PACKET = 2;
const NFULA_PAYLOAD = 9;
const SO_RCVBUFFORCE = 33;
const [SOL_NETLINK, NETLINK_NO_ENOBUFS] = [270, 5];
const MSG_DONTWAIT = 0x40;
/** struct nlmsghdr and struct nfgenmsg */
const HEADER_BYTES = 20;
/** The longest headers of IPv4 and TCP. */
const COPIED_BYTES = 120;
const BUFFER_BYTES = 8 * 1024 * 1024;

export class PacketLog {
  readonly #fd: number;
  readonly #message = Buffer.alloc(1_024);

  private constructor(fd: number) {
    this.#fd = fd;
  }

  /** @throws HoldfastError NETWORK_CHANGE_REFUSED, also if another program reads this group */
  static async open(group: number): Promise<PacketLog> {
    const { setsockopt, close } = cLibrary();
    const fd = openNetlink(NETLINK_NETFILTER);
    setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, uint32(BUFFER_BYTES), 4);
    setsockopt(fd, SOL_NETLINK, NETLINK_NO_ENOBUFS, uint32(1), 4);
    const body = Buffer.concat([
      Uint8Array.of(0, 0, group >> 8, group & 0xff),
      attribute(NFULA_CFG_CMD, Uint8Array.of(NFULNL_CFG_CMD_BIND)),
      attribute(NFULA_CFG_MODE, Uint8Array.of(0, 0, 0, COPIED_BYTES, NFULNL_COPY_PACKET, 0)),
      // One packet in each message. Otherwise the kernel would collect them for a second.
      attribute(NFULA_CFG_QTHRESH, Uint8Array.of(0, 0, 0, 1)),
    ]);
    try {
      const { refusal } = await askOn(fd, { type: NFULNL_MSG_CONFIG, flags: 0, body });
      if (refusal === null) return new PacketLog(fd);
      throw new HoldfastError('NETWORK_CHANGE_REFUSED', { 'log group': group, reason: refusal });
    } catch (error) {
      void callInThreadPool('network', close, fd);
      throw error;
    }
  }

  /** The beginnings of up to `most` IP packets. It does not wait. */
  read(most: number): readonly Buffer[] {
    const packets: Buffer[] = [];
    for (let reads = 0; reads < most; reads += 1) {
      const length = cLibrary().recv(this.#fd, this.#message, this.#message.length, MSG_DONTWAIT);
      if (length < HEADER_BYTES) break;
      if (this.#message.readUInt16LE(4) !== NFULNL_MSG_PACKET) continue;
      const fields = attributes(this.#message.subarray(0, length), HEADER_BYTES);
      packets.push(Buffer.from(fields.get(NFULA_PAYLOAD) ?? []));
    }
    return packets;
  }
}
