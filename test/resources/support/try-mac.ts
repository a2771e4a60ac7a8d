/** `try-mac.ts DEVICE [HOST:PORT]` prints how `doctor` judges a group with a virtual MAC on that device. */
import { checkVirtualMac, trialOn } from '../../../src/cli/doctor/virtual-mac.ts';

const [device = '', ...members] = process.argv.slice(2);
const trial = await trialOn(
  device,
  members.map((lan) => ({ addresses: { lan } })),
);
console.log(checkVirtualMac(device, trial, true).level);
