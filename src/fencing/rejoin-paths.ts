/**
 * Puts the paths of a disk that came back beside a live map into it again, each by the protocol of
 * `protocol/admission.ts`, after a look that found the disk ours.
 *
 * What goes wrong here is no loss: the disk is served by the other paths, and the next look tries again.
 * Reference: DESIGN §8.
 */
import { HoldfastError } from '../lib/error.ts';
import { converse } from './converse.ts';
import type { FenceDevice, PathId, PrCommand, PrReply, ReturnedPath } from './fence-device.ts';
import { type AdmissionState, admit, beginAdmission } from './protocol/admission.ts';
import type { DefenceGoal, DefenceVerdict } from './protocol/defence.ts';

type Look = {
  readonly device: FenceDevice;
  readonly held: Pick<DefenceGoal, 'key' | 'type' | 'paths'> & { readonly durable: boolean };
  readonly verdict: DefenceVerdict;
  readonly signal: AbortSignal;
};

export async function rejoinPaths(
  look: Look,
  ask: (command: PrCommand) => Promise<PrReply>,
): Promise<void> {
  const { device, held, verdict, signal } = look;
  if (verdict.kind !== 'mine') return;
  const returned = (await device.returnedPaths?.(signal)) ?? [];
  const outside = new Set(returned.map(({ path }) => path));
  const witness = held.paths.find((path) => !verdict.silent.includes(path) && !outside.has(path));
  for (const one of returned) {
    try {
      if (witness !== undefined) await admitOne(one, witness, { ...look, ask });
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
    } finally {
      await one.letGo();
    }
  }
}

async function admitOne(
  returned: ReturnedPath,
  witness: PathId,
  { held, signal, ask }: Look & { readonly ask: (command: PrCommand) => Promise<PrReply> },
): Promise<void> {
  const { key, type, durable } = held;
  const first = beginAdmission({ key, type, path: returned.path, witness, aptpl: durable });
  const state = await converse<AdmissionState>(first, admit, ask);
  if (state.kind === 'over' && state.verdict.kind === 'admitted') await returned.join(signal);
}
