import { expect, it } from 'vitest';
import { ask } from '../../../src/linux/network/netlink.ts';

const NLMSG_NOOP = 1;

it('a call that fails on a thread of the pool names its own errno', async () => {
  const body = new Uint8Array(64 * 2 ** 20);
  await expect(ask({ type: NLMSG_NOOP, flags: 0, body })).rejects.toMatchObject({
    code: 'NETWORK_CHANGE_REFUSED',
    context: { call: 'send', reason: 'EMSGSIZE' },
  });
});
