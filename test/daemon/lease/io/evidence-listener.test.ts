import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { listenForEvidence } from '../../../../src/daemon/lease/io/evidence-listener.ts';

it('the attempts to listen on a missing address leave no sockets open', async () => {
  const attempts = 50;
  const descriptors = () => readdirSync('/proc/self/fd').length;
  const before = descriptors();
  for (let attempt = 0; attempt < attempts; attempt += 1) {
    const started = listenForEvidence('192.0.2.77:7400', () => undefined);
    await expect(started).rejects.toMatchObject({ code: 'ADDRESS_NOT_LOCAL' });
  }
  expect(descriptors() - before).toBeLessThan(attempts / 2);
});
