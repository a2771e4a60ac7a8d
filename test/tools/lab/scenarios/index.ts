/** The registry: every scenario that `npm run lab` knows. */

import type { Scenario } from '../scenario.ts';
import { boot } from './boot.ts';
import { daemonKill } from './daemon-kill.ts';
import { disarm, restart } from './extensions.ts';
import { firstHour } from './first-hour.ts';
import { freeze, freezeForAnHour } from './freeze.ts';
import { halfSentWrite } from './half-sent-write.ts';
import { hiccups } from './hiccups.ts';
import { ineligibleNodes } from './ineligible-nodes.ts';
import { interconnectCut } from './interconnect-cut.ts';
import { isolate } from './isolate.ts';
import { leftovers } from './leftovers.ts';
import { loginAnew } from './login-anew.ts';
import { mail } from './mail.ts';
import { majorityLoss } from './majority-loss.ts';
import { movedWhileFrozen } from './moved-while-frozen.ts';
import { multipathd } from './multipathd.ts';
import { networkDevices } from './network-devices.ts';
import { nfsLocks } from './nfs-locks.ts';
import { nvme } from './nvme.ts';
import { onePath } from './one-path.ts';
import { ordinaryKernel } from './ordinary-kernel.ts';
import { pathsLost } from './paths-lost.ts';
import { postgresql } from './postgresql.ts';
import { powerLoss } from './power-loss.ts';
import { recipes } from './recipes.ts';
import { secondDay } from './second-day.ts';
import { slowReboot } from './slow-reboot.ts';
import { storageStack } from './storage-stack.ts';
import { stranger } from './stranger.ts';
import { takeoverByHand } from './takeover-by-hand.ts';
import { takeovers } from './takeovers.ts';
import { targetForgets, targetReboot, targetRestart } from './target-reboot.ts';
import { thirdHand } from './third-hand.ts';
import { twoServers } from './two-servers.ts';
import { volume } from './volume.ts';
import { volumeFailover } from './volume-failover.ts';
import { volumeUpkeep } from './volume-upkeep.ts';
import { stopHangs, watchdog } from './watchdog.ts';

export const scenarios: readonly Scenario[] = [
  boot,
  takeoverByHand,
  halfSentWrite,
  leftovers,
  powerLoss,
  freeze,
  freezeForAnHour,
  isolate,
  interconnectCut,
  daemonKill,
  majorityLoss,
  restart,
  disarm,
  twoServers,
  takeovers,
  movedWhileFrozen,
  thirdHand,
  stranger,
  targetReboot,
  targetForgets,
  targetRestart,
  loginAnew,
  pathsLost,
  onePath,
  multipathd,
  nvme,
  watchdog,
  stopHangs,
  postgresql,
  hiccups,
  mail,
  storageStack,
  nfsLocks,
  recipes,
  ineligibleNodes,
  firstHour,
  ordinaryKernel,
  networkDevices,
  secondDay,
  slowReboot,
  volume,
  volumeUpkeep,
  volumeFailover,
];
