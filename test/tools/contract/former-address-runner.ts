/**
 * What stays in the kernel of a machine that had a floating address: a real guardian, a neighbour on a wire,
 * and the address put on another use. To be started in a network namespace of its own; see `report-line.ts`.
 */
import { equal } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { guardianArgv } from '../../../src/lease/guardian/argv.ts';
import { leftOverPath } from '../../../src/lease/guardian/left-over.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { addAddress, addMacvlan, deleteAddress } from '../../../src/linux/network/network.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import type { Teardown } from '../../../src/linux/teardown.ts';
import { GuardianProcess } from '../../lease/guardian/support/guardian-process.ts';
import { NetworkStage, PUBLIC } from '../../resources/support/network-stage.ts';
import { must } from '../../resources/support/shell.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';

const [directory = ''] = process.argv.slice(2);
const environment = { RUNTIME_DIRECTORY: directory };
const path = leftOverPath(environment) ?? '';
const ADDRESSES = ['192.0.2.20', '2001:db8::20'];
const PLACES = ['192.0.2.20/24', '2001:db8::20/64'];
const { table } = new PacketFilter({ clusterId: 'test-cluster', clock });
const TEARDOWN: readonly Teardown[] = PLACES.flatMap((address): Teardown[] => [
  { kind: 'block-address', group: 'db', address },
  { kind: 'delete-address', device: PUBLIC, address },
]);

const report = reporting();
const stage = await NetworkStage.build();
const rules = (): string => must('nft', 'list', 'ruleset');
const isSilenced = (): boolean => ADDRESSES.some((address) => rules().includes(address));

/** The addresses are served. */
async function serving(teardown = TEARDOWN): Promise<GuardianProcess> {
  const guardian = await GuardianProcess.start({ environment });
  guardian.grant({ addresses: PLACES, teardown });
  await guardian.registered(1);
  for (const place of PLACES) await addAddress(PUBLIC, place);
  equal(isSilenced(), true);
  return guardian;
}

async function killed(guardian: GuardianProcess): Promise<void> {
  process.kill(guardian.pid, 'SIGKILL');
  await guardian.ended;
}

/** As the service manager does it after the service. */
function undone(): void {
  const [node = '', ...args] = guardianArgv({ clusterId: '--undo' });
  const done = spawnSync(node, [...args, path], { encoding: 'utf8', timeout: 60_000 });
  equal(done.status, 0, done.stderr);
}

/** Another use of the addresses on this machine: as an administrator gives them. */
async function answersAgain(): Promise<void> {
  for (const [i, place] of PLACES.entries()) {
    await addAddress(PUBLIC, place);
    equal(stage.answers(ADDRESSES[i] ?? ''), true, place);
    await deleteAddress(PUBLIC, place);
  }
}

try {
  await report('an address of a group that was stopped in order can be used again', async () => {
    const guardian = await serving();
    for (const place of PLACES) await deleteAddress(PUBLIC, place);
    // The lease is renewed until the whole group is down, and its addresses with it.
    guardian.grant({ requestId: 2, addresses: PLACES, teardown: TEARDOWN });
    await guardian.registered(2);
    guardian.send({ kind: 'unregister', group: 'db', epoch: 7 });
    await until(() => !isSilenced(), { what: 'no rule names it' });
    await answersAgain();
    guardian.closePipe();
    await guardian.ended;
    undone();
    equal(rules(), '');
  });

  await report('an address of a daemon that died can be used again', async () => {
    const guardian = await serving();
    guardian.closePipe();
    await guardian.ended;
    equal(isSilenced(), false);
    await answersAgain();
  });

  await report(
    'daemon and guardian killed: nothing of them is left after the service',
    async () => {
      await killed(await serving());
      await addMacvlan({
        name: 'hf0123456789',
        parent: PUBLIC,
        mac: '02:00:00:00:00:09',
      });
      // A guardian that was killed early leaves a permit for an address that was never added.
      const early = new PacketFilter({ clusterId: 'early', clock });
      equal(await early.open(['192.0.2.99'], clock.now() + 60_000), true);
      undone();
      equal(rules(), '');
      equal(must('ip', 'link', 'show').includes('hf0123456789'), false);
      await answersAgain();
    },
  );

  await report('control: an address that could not be removed stays silent', async () => {
    const silencing = TEARDOWN.filter(({ kind }) => kind === 'block-address');
    await killed(await serving(silencing));
    undone();
    equal(rules().includes(table), true);
    for (const address of ADDRESSES) equal(stage.answers(address), false);
    for (const place of PLACES) await deleteAddress(PUBLIC, place);
    undone();
    equal(rules(), '');
  });
} finally {
  await stage.destroy();
}
process.exit(0);
