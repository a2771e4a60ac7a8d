/**
 * Sends marked pings without the key: `node forge-marks.ts ADDRESS FROM TO`. FROM and TO are incarnations.
 * The receiver's tick is unknown, so the marks count up.
 */
import { IcmpPings } from '../../../../src/daemon/detector/io/icmp-pings.ts';
import { TAG_BYTES } from '../../../../src/daemon/detector/io/ping-keys.ts';

const MARKS = 300;

const [address, from, to] = process.argv.slice(2);
const pings = new IcmpPings();
for (let mark = 1; mark <= MARKS; mark += 1) {
  const ping = { from: Number(from), to: Number(to), tick: 1, link: 0, mark };
  pings.send(`${address}:7400`, { ...ping, tag: new Uint8Array(TAG_BYTES) });
}
pings.close();
