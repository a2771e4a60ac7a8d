/** An operator has saved the rule set with Holdfast's tables, and loads that copy when the node has other addresses. */
import { deepEqual, equal } from 'node:assert/strict';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { addAddress, deleteAddress } from '../../../src/linux/network/network.ts';
import { nftablesCommand } from '../../../src/linux/network/nftables.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { until } from '../../tools/until.ts';
import { type NetworkStage, PUBLIC } from '../support/network-stage.ts';
import { must } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';

/** Open in the copy, served now, and blocked since the copy. All three are on the device. */
const ADDRESSES = ['192.0.2.95', '192.0.2.96', '192.0.2.97'] as const;
const [FORMER, SERVED, BLOCKED] = ADDRESSES;

const afterFlush = (copy: string) => `flush ruleset\n${copy}`;
const ofFirstRelease = (copy: string) =>
  copy.replaceAll(/set stamp \{[^}]*\}\s*\}/g, '').replaceAll(/set gate \{[^{]*\{/g, '$& 0xffff,');

const FILES = {
  'after a flush': afterFlush,
  'without a flush': (copy: string) => copy,
  'without a stamp, after a flush': (copy: string) => afterFlush(ofFirstRelease(copy)),
  'without a stamp or a flush': ofFirstRelease,
};

export function savedRulesetScenarios(stage: NetworkStage): readonly Scenario[] {
  return Object.entries(FILES).map(([how, fileOf]) => ({
    name: `a renewal corrects a saved rule set that was loaded ${how}`,
    run: async () => {
      const filter = new PacketFilter({ clusterId: 'saved', clock });
      must('nft', 'flush', 'ruleset');
      for (const address of ADDRESSES) await addAddress(PUBLIC, `${address}/24`);
      try {
        await reload(stage, filter, fileOf);
      } finally {
        for (const address of ADDRESSES) await deleteAddress(PUBLIC, `${address}/24`);
        await filter.remove();
      }
    },
  }));
}

async function reload(
  stage: NetworkStage,
  filter: PacketFilter,
  fileOf: (copy: string) => string,
): Promise<void> {
  const renew = (address: string, forMs = 60_000) => filter.open([address], clock.now() + forMs);
  const stamp = () => /set stamp [^}]*/.exec(must('nft', 'list', 'ruleset'))?.[0];
  await renew(FORMER);
  const copy = must('nft', '--stateless', 'list', 'ruleset');
  await filter.block([BLOCKED]);
  await renew(SERVED);
  equal((await nftablesCommand.apply(fileOf(copy))).error, '');
  equal(stage.answers(FORMER), true, 'control: the copy is in force');

  await renew(SERVED);
  deepEqual(
    ADDRESSES.filter((address) => stage.answers(address)),
    [SERVED],
  );
  const corrected = stamp();
  await renew(SERVED);
  equal(stamp(), corrected, 'an ordinary renewal writes no list');

  await renew(SERVED, 300);
  await until(async () => !(await filter.isLive(SERVED)), { what: 'the end of the lease' });
  equal(stage.answers(SERVED), false);
}
