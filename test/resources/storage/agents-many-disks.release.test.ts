/** The agents in a guest: the scenarios of many disks and addresses, and what the actions cost there. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Guest, KernelLab } from '../../tools/lab/kernel/index.ts';
import { bootGuest, CONTRACT, PATIENCE_MS, scenariosIn } from '../support/agents-guest.ts';

const LIMIT = { timeout: PATIENCE_MS };
const lab = new KernelLab();
let guest: Guest;

beforeAll(async () => {
  guest = await bootGuest(lab);
});
afterAll(() => lab.down());

it('agents in a guest tell their stories of many disks', LIMIT, async () => {
  const reports = await scenariosIn(guest, 'rest');
  expect(reports.filter(({ error }) => error !== null)).toEqual([]);
  expect(reports.length).toBeGreaterThan(0);
});

it('an address in a guest uses the library of nftables', LIMIT, async () => {
  const output = await guest.ok(`unshare --net node ${CONTRACT}/address-timings.ts`, PATIENCE_MS);
  process.stdout.write(`address actions in a guest: ${output}\n`);
  expect(JSON.parse(output)).toMatchObject({ engine: 'library' });
});
