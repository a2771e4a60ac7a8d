/** An NFS export in a machine whose kernel is the server: `nfs-runner.ts` in a guest of the laboratory. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClauseReport } from '../../tools/contract/report-line.ts';
import { type Guest, KernelLab, repositoryRoot } from '../../tools/lab/kernel/index.ts';
import { provide } from '../../tools/sandbox/packages.ts';

const RUNNER = `${repositoryRoot}/test/tools/contract/nfs-runner.ts`;
const PATIENCE_MS = 300_000;

provide({ 'rpc.nfsd': 'nfs-kernel-server' });

describe("an export of the kernel's own NFS server", () => {
  const lab = new KernelLab();
  let guest: Guest;

  beforeAll(async () => {
    await lab.up({ nodes: 1, luns: 1, lunSizeMb: 64 });
    guest = lab.guest(1);
    await guest.exec('modprobe -a loop ext4');
  });
  afterAll(() => lab.down());

  it(
    'keeps the contract, and lets its disk go whatever clients hold',
    async () => {
      const node = `${repositoryRoot}/node_modules/.bin/node`;
      const output = await guest.ok(`mkdir -p /tmp/nfs && ${node} ${RUNNER} /tmp/nfs`, PATIENCE_MS);
      const lines = output.split('\n').filter((line) => line.startsWith('{'));
      const reports = lines.map((line) => JSON.parse(line) as ClauseReport);
      expect(reports.filter(({ error }) => error !== null)).toEqual([]);
      expect(reports.length).toBeGreaterThan(10);
    },
    PATIENCE_MS,
  );
});
