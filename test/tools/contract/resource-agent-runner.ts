/**
 * Runs the contract of `ResourceAgent`, and what is particular to each agent, on real devices, and prints
 * a line of JSON for each: `node resource-agent-runner.ts DIRECTORY`. It changes the network and mounts of its
 * namespaces, so it is started in new ones (`unshare --net --mount`), on the host or in a guest.
 */

import { addressScenarios } from '../../resources/scenarios/addresses.ts';
import {
  durabilityScenarios,
  injuryScenarios,
  refusalScenarios,
} from '../../resources/scenarios/durability.ts';
import { filesystemScenarios } from '../../resources/scenarios/filesystems.ts';
import { flakyScenarios } from '../../resources/scenarios/flaky-disks.ts';
import { flushScenarios } from '../../resources/scenarios/flushes.ts';
import { followerScenarios } from '../../resources/scenarios/followers.ts';
import { heldDiskScenarios } from '../../resources/scenarios/held-disks.ts';
import { labs } from '../../resources/scenarios/labs.ts';
import { manyAddressScenarios } from '../../resources/scenarios/many-addresses.ts';
import { mountPointLockScenarios } from '../../resources/scenarios/mount-point-locks.ts';
import { routedScenarios } from '../../resources/scenarios/routed-addresses.ts';
import { savedRulesetScenarios } from '../../resources/scenarios/saved-rulesets.ts';
import { sourceScenarios } from '../../resources/scenarios/sources.ts';
import { strangeLinkScenarios } from '../../resources/scenarios/strange-links.ts';
import { bindOnVolume } from '../../resources/scenarios/volume-binds.ts';
import { volumeUnmountScenarios } from '../../resources/scenarios/volume-unmount.ts';
import { DiskStage } from '../../resources/support/disk-stage.ts';
import { NetworkStage } from '../../resources/support/network-stage.ts';
import { reporting } from './report-line.ts';
import { RESOURCE_AGENT_CONTRACT, reset } from './resource-agent.ts';

const [directory, form] = process.argv.slice(2);
if (directory === undefined)
  throw new Error('usage: resource-agent-runner.ts DIRECTORY [brief|rest]');
/** A guest formats ten times slower than its host. So it plays the scenarios of many disks apart, as `rest`. */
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
  const briefScenarios = () => [
    ...(inGuest ? flakyScenarios(disks) : []),
    ...addressScenarios(network),
    ...routedScenarios(network),
    ...flushScenarios(network),
    ...savedRulesetScenarios(network),
    ...sourceScenarios(network),
    ...(inGuest ? [] : followerScenarios),
    ...filesystemScenarios(disks),
    bindOnVolume(directory),
  ];
  const otherScenarios = () => [
    ...durabilityScenarios(disks),
    ...injuryScenarios(disks),
    ...heldDiskScenarios(disks),
    ...(inGuest ? [] : volumeUnmountScenarios(disks)),
    ...refusalScenarios(disks),
    ...mountPointLockScenarios(disks),
    ...strangeLinkScenarios(disks),
    ...manyAddressScenarios,
  ];
  const scenarios = [...(brief ? briefScenarios() : []), ...(rest ? otherScenarios() : [])];
  for (const { name, run } of scenarios) {
    await report(name, run);
  }
} finally {
  await network.destroy();
  disks.destroy();
}
// What a failed clause left running must not keep the report waiting.
process.exit(0);
