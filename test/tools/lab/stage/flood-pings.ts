/**
 * Floods this machine's loopback address with large pings, as the user nobody: `node flood-pings.ts MILLISECONDS`.
 * The pings have the identifier of the pulse, so the daemon's socket gets a copy of each.
 *
 * Reference: icmp(7), `ping_group_range`.
 */
import { assert, assertDefined } from '../../../../src/lib/assert.ts';
import { cLibrary, lastError } from '../../../../src/linux/native.ts';
import { parseAddress, socketAddress } from '../../../../src/linux/network/address.ts';

const [AF_INET, SOCK_DGRAM, IPPROTO_ICMP] = [2, 2, 1];
const NOBODY = 65_534;
const IDENTIFIER = 0x4846;
const ECHO_REQUEST = 8;
const PING_BYTES = 65_000;

const { socket, bind, sendto } = cLibrary();
process.setgroups?.([]);
process.setgid?.(NOBODY);
process.setuid?.(NOBODY);

// The port of a ping socket is the identifier of its pings.
const loopback = Buffer.from(socketAddress(assertDefined(parseAddress('127.0.0.1'), 'an address')));
loopback.writeUInt16BE(IDENTIFIER, 2);
const fd = socket(AF_INET, SOCK_DGRAM, IPPROTO_ICMP);
assert(fd >= 0 && bind(fd, loopback, loopback.length) === 0, `no ping socket: ${lastError()}`);

const ping = Buffer.alloc(PING_BYTES);
ping.writeUInt8(ECHO_REQUEST);
const endMs = performance.now() + Number(process.argv[2]);
while (performance.now() < endMs) sendto(fd, ping, ping.length, 0, loopback, loopback.length);
