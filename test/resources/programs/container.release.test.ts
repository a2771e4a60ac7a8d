/** What the tier `programs` leaves out: Podman, containerd, and the contract of all agents on each engine. */
import { describeContainer } from '../support/container-suite.ts';

await describeContainer('docker', ['contract']);
await describeContainer('podman', ['stories', 'contract']);
await describeContainer('containerd', ['stories', 'contract']);
