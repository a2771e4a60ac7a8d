/** Needs its own network namespace. Suspends an address, runs `--undo FILE`, and prints the tables that are left. */
import { execFileSync } from 'node:child_process';
import { guardianArgv } from '../../../../src/lease/guardian/argv.ts';
import { monotonicClock as clock } from '../../../../src/linux/clock.ts';
import { nftables } from '../../../../src/linux/network/nftables.ts';
import { PacketFilter } from '../../../../src/linux/network/packet-filter.ts';

const engine = nftables();
const filter = new PacketFilter({ clusterId: 'test-cluster', clock, nftables: engine });
await filter.suspend(['192.0.2.9/24']);
const [node = '', ...argv] = guardianArgv({ clusterId: '--undo' });
execFileSync(node, [...argv, ...process.argv.slice(2)]);
process.stdout.write((await engine.apply('list tables')).output);
