/** The scenarios that are no round of the fault loop. `npm run lab` plays them. */

import type { Scenario } from '../scenario.ts';
import { acceptance } from './acceptance.ts';
import { ansibleCloud, ansibleDisk, ansibleMirror } from './ansible.ts';
import { boot } from './boot.ts';
import { everyType } from './every-type.ts';
import { firstCloud } from './first-cloud.ts';
import { firstHour } from './first-hour.ts';
import { firstMirror } from './first-mirror.ts';
import { halfSentWrite } from './half-sent-write.ts';
import { ineligibleNodes } from './ineligible-nodes.ts';
import { leftovers } from './leftovers.ts';
import { networkDevices } from './network-devices.ts';
import { networkReloads } from './network-reloads.ts';
import { nfsLocks } from './nfs-locks.ts';
import { nvme } from './nvme.ts';
import { ordinaryKernel } from './ordinary-kernel.ts';
import { ordinaryMirror } from './ordinary-mirror.ts';
import { packageUpgrade } from './package-upgrade.ts';
import { secondDay } from './second-day.ts';
import { slowReboot } from './slow-reboot.ts';
import { takeoverByHand } from './takeover-by-hand.ts';
import { volume } from './volume.ts';
import { volumeUpkeep } from './volume-upkeep.ts';
import { stopHangs, watchdog } from './watchdog.ts';

export const scenarios: readonly Scenario[] = [
  boot,
  takeoverByHand,
  halfSentWrite,
  leftovers,
  nvme,
  watchdog,
  stopHangs,
  nfsLocks,
  ineligibleNodes,
  firstHour,
  firstMirror,
  firstCloud,
  ordinaryKernel,
  ordinaryMirror,
  everyType,
  networkDevices,
  networkReloads,
  acceptance,
  secondDay,
  packageUpgrade,
  ansibleDisk,
  ansibleMirror,
  ansibleCloud,
  slowReboot,
  volume,
  volumeUpkeep,
];
