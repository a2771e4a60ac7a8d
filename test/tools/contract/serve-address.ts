/**
 * Starts floating addresses and holds each lease for so long and no longer, as an owner does whose
 * machine then stalls: `node serve-address.ts DEVICE ADDRESS/PREFIX=LEASE-MS...`.
 */

import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { FloatingIpAgent } from '../../../src/resources/network/floating-ip/agent.ts';
import { addressOn } from '../../resources/scenarios/labs.ts';
import { contextOf } from '../../resources/support/definitions.ts';

const [device = '', ...served] = process.argv.slice(2);
for (const [address = '', leaseMs] of served.map((argument) => argument.split('='))) {
  // A filter has one deadline, so each address gets its own.
  const filter = new PacketFilter({ clusterId: address, clock });
  const floatingIp = new FloatingIpAgent({ clock, filter, log: () => {} });
  await filter.open([address], clock.now() + Number(leaseMs));
  const outcome = await floatingIp.start(addressOn(device, address), contextOf());
  process.stdout.write(`${JSON.stringify(outcome)}\n`);
}
setInterval(() => {}, 60_000);
