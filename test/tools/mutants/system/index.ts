import { ANSWERS } from './answers.ts';
import { DISKS } from './disks.ts';
import { EXTENSIONS } from './extensions.ts';
import { GROUPS } from './groups.ts';
import { LEASES } from './leases.ts';
import { MECHANISMS } from './mechanisms.ts';
import { MEMBERS } from './members.ts';
import { OWNER } from './owner.ts';
import { OWNERSHIP } from './ownership.ts';
import { POWER } from './power.ts';
import { PULSE } from './pulse.ts';
import { SETTINGS } from './settings.ts';
import type { SystemMutant } from './system-mutant.ts';
import { VOLUMES } from './volumes.ts';
import { WITNESS } from './witness.ts';

export const SYSTEM: readonly SystemMutant[] = [
  ...OWNERSHIP,
  ...LEASES,
  ...PULSE,
  ...MEMBERS,
  ...EXTENSIONS,
  ...SETTINGS,
  ...DISKS,
  ...POWER,
  ...GROUPS,
  ...OWNER,
  ...VOLUMES,
  ...WITNESS,
  ...ANSWERS,
  ...MECHANISMS,
];
