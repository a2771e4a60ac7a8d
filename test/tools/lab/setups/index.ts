/** All set-ups. A new one is one entry. */
import { growing } from './growing.ts';
import { mirror } from './mirror.ts';
import { multipath } from './multipath.ts';
import { nvme, threeNodes, twoDisks, twoServers } from './plain.ts';
import { replicated, replicatedOnThree, replicatedOnTwo } from './replicated.ts';
import { routed } from './routed.ts';
import type { Setup } from './setup.ts';
import { storageStack } from './storage-stack.ts';
import { volume } from './volume.ts';

export const SETUPS: readonly Setup[] = [
  threeNodes,
  twoServers,
  twoDisks,
  multipath,
  storageStack,
  nvme,
  volume,
  growing,
  mirror,
  replicatedOnTwo,
  replicatedOnThree,
  replicated,
  routed,
];
