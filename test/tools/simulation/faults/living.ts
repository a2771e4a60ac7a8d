/**
 * Work on a living cluster, and members that misbehave. Only the family `living` draws these
 * faults, together with those of a storm. The rates compare with those in `storm.ts`.
 */

import type { Fault } from '../faults.ts';
import { editFaults } from './edits.ts';
import { extensionFaults } from './extensions.ts';
import { guardianFaults } from './guardians.ts';
import { memberFaults } from './members.ts';
import { settingFaults } from './settings.ts';
import { twinFaults } from './twins.ts';
import { vanishingFaults } from './vanishing.ts';

export const livingFaults: readonly Fault[] = [
  ...memberFaults,
  ...settingFaults,
  ...extensionFaults,
  ...twinFaults,
  ...vanishingFaults,
  ...guardianFaults,
  ...editFaults,
];
