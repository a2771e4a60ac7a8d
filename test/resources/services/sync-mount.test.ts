/** What an operator learns when the mount option `sync` cannot be added. */
import { expect, it } from 'vitest';
import { Setup } from '../../../src/resources/services/setup.ts';
import { addSyncOption, requireSyncOption } from '../../../src/resources/services/sync-mount.ts';

it('the warning says why the remount has failed', async () => {
  const setup = new Setup(async () => 'mount: permission denied', new AbortController().signal);
  const mount = { type: 'ext4', superOptions: ['rw'], directory: '/no/such/mount' };
  const need = { syncMounts: [mount] } as unknown as Parameters<typeof addSyncOption>[0];
  const refusals = await addSyncOption(need, { setup, log: () => {} });
  expect(() => requireSyncOption(need, refusals)).toThrow(/remount has failed: mount: permission/);
});
