/**
 * Runs the contract of `ResourceAgent`, and what is particular to each agent, on real devices, and prints
 * a line of JSON for each: `node resource-agent-runner.ts DIRECTORY`. It changes the network and mounts of its
 * namespaces, so it is started in new ones (`unshare --net --mount`), on the host or in a guest.
 */

import { addressStories } from '../../resources/stories/addresses.ts';
import {
  durabilityStories,
  injuryStories,
  refusalStories,
} from '../../resources/stories/durability.ts';
import { filesystemStories } from '../../resources/stories/filesystems.ts';
import { flakyStories } from '../../resources/stories/flaky-disks.ts';
import { flushStories } from '../../resources/stories/flushes.ts';
import { followerStories } from '../../resources/stories/followers.ts';
import { heldDiskStories } from '../../resources/stories/held-disks.ts';
import { labs } from '../../resources/stories/labs.ts';
import { manyAddressStories } from '../../resources/stories/many-addresses.ts';
import { savedRulesetStories } from '../../resources/stories/saved-rulesets.ts';
import { sourceStories } from '../../resources/stories/sources.ts';
import { strangeLinkStories } from '../../resources/stories/strange-links.ts';
import { bindOnVolume } from '../../resources/stories/volume-binds.ts';
import { DiskStage } from '../../resources/support/disk-stage.ts';
import { NetworkStage } from '../../resources/support/network-stage.ts';
import { reporting } from './report-line.ts';
import { RESOURCE_AGENT_CONTRACT, reset } from './resource-agent.ts';

const [directory, form] = process.argv.slice(2);
if (directory === undefined)
  throw new Error('usage: resource-agent-runner.ts DIRECTORY [brief|rest]');
/** A guest formats ten times slower than its host. So it plays the stories of many disks apart, as `rest`. */
const [brief, rest] = [form !== 'rest', form !== 'brief'];
/** Only a guest has dm-flakey for sure. But its kernel lacks nftables' family `inet`, which the followers need. */
const inGuest = form !== undefined;

const report = reporting();
const network = await NetworkStage.build();
const disks = new DiskStage(directory);
try {
  for (const [name, lab] of brief ? Object.entries(labs(disks, directory)) : []) {
    for (const clause of RESOURCE_AGENT_CONTRACT) {
      await report(`${name}: ${clause.name}`, async () => {
        await reset(lab);
        await clause.run(lab);
      });
    }
    await reset(lab);
  }
  const briefStories = () => [
    ...(inGuest ? flakyStories(disks) : []),
    ...addressStories(network),
    ...flushStories(network),
    ...savedRulesetStories(network),
    ...sourceStories(network),
    ...(inGuest ? [] : followerStories),
    ...filesystemStories(disks),
    bindOnVolume(directory),
  ];
  const otherStories = () => [
    ...durabilityStories(disks),
    ...injuryStories(disks),
    ...heldDiskStories(disks),
    ...refusalStories(disks),
    ...strangeLinkStories(disks),
    ...manyAddressStories,
  ];
  const stories = [...(brief ? briefStories() : []), ...(rest ? otherStories() : [])];
  for (const { name, run } of stories) {
    await report(name, run);
  }
} finally {
  await network.destroy();
  disks.destroy();
}
// What a failed clause left running must not keep the report waiting.
process.exit(0);
