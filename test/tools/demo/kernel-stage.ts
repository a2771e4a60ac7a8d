/** The demo with `--kernel`: the ledger, with one Linux kernel for each node and for the SCSI target. */

import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import { LedgerClients } from '../../../src/demo/ledger/ledger-clients.ts';
import { FailoverLab } from '../lab/failover-lab.ts';
import { KernelLab } from '../lab/kernel/index.ts';
import { type LabStage, labStage } from './lab-stage.ts';

/** A guest has no CPU of its own, so its kernel answers later than that of a physical machine. */
const TIMEOUTS = { ...DEFAULT_TIMEOUTS, detectionMs: 400 };

/** @param patient use the laboratory's long timeouts, for a busy host */
export async function kernelStage(
  say: (line: string) => void,
  patient: boolean,
): Promise<LabStage> {
  const lab = new KernelLab();
  try {
    await lab.up({ nodes: 3, luns: 1, say });
    say('booted a SCSI target and three nodes, each with its own kernel (user-mode Linux)');
    const all = await FailoverLab.start({ lab, say, timeouts: patient ? undefined : TIMEOUTS });
    const shared = labStage(all);
    const note = 'Each phase is slow here, because four kernels share this machine.';
    return {
      ...shared,
      mode: 'kernel',
      groupText: 'the group "ledger": a disk, a floating IP and a server that stores records',
      clients: new LedgerClients(all.load),
      crash: { ...shared.crash, note },
    };
  } catch (error) {
    await lab.down();
    throw error;
  }
}
