/** The files that say what a leg is: its label, the sign of a copy that has not ended, and its generation. */
import { z } from 'zod';
import {
  type Generation,
  generationSchema,
  hasReached,
} from '../../../../cluster/mirror-generation.ts';
import { opendir } from '../../../../linux/files.ts';
import { makeDirectory, replaceFile } from '../../../../linux/host/trusted-path.ts';
import { type Label, type LegReading, labelSchema } from '../../../../replica/exchange.ts';
import { firstBytes } from '../../../programs/application/pid-file.ts';
import type { LegPlace } from '../../legs.ts';
import { WRITE_WHOLE } from '../../setup.ts';
import { type Control, nullIfMissing, readControl } from './control-file.ts';
import { COPYING, GENERATION, LABEL, stepFailure } from './names.ts';

/** A backup that is copied over the data may lack this file. So it also names the checkpoint that the data had. */
const generationFileSchema = z.object({
  generation: generationSchema,
  identifier: z.string(),
  checkpoint: z.number(),
});

export async function readLeg(place: LegPlace): Promise<Omit<LegReading, 'isRunning'>> {
  const { site, setup } = place;
  const [label, copying, signal, { control, generation }] = await Promise.all([
    readJson(`${site.copied}/${LABEL}`, labelSchema, place),
    readJson(`${site.copied}/${COPYING}`, z.boolean(), place),
    setup.metadata(`${site.directory}/standby.signal`),
    readGeneration(place),
  ]);
  const known = { label, identifier: control?.identifier ?? null, generation };
  if (copying === true) return { ...known, holds: 'half-copy', generation: null };
  if (control !== null) return { ...known, holds: signal === null ? 'primary' : 'standby' };
  return { ...known, holds: await setup.wait(withoutDatabase(site.directory)) };
}

export async function writeLabel({ site, setup }: LegPlace, label: Label): Promise<void> {
  await setup.wait(makeDirectory(site.copied));
  await setup.wait(replaceFile(`${site.copied}/${LABEL}`, `${JSON.stringify(label)}\n`, 0o644));
}

/** Durable. While it is set, the data are worthless, and the next copy is a full one. */
export function setCopying({ site, setup }: LegPlace, isCopying: boolean): Promise<void> {
  return setup.wait(replaceFile(`${site.copied}/${COPYING}`, `${isCopying}\n`, 0o644));
}

export async function advanceGeneration(place: LegPlace, generation: Generation): Promise<void> {
  const { control, generation: before } = await readGeneration(place);
  if (control === null) throw stepFailure(`${place.site.directory} has no control file`);
  if (!hasReached(before, generation)) await writeGeneration(place, generation, control);
}

export function writeGeneration(
  place: LegPlace,
  generation: Generation,
  { identifier, checkpoint }: Pick<Control, 'identifier' | 'checkpoint'>,
): Promise<void> {
  return writeAmongData(place, GENERATION, JSON.stringify({ generation, identifier, checkpoint }));
}

/** Durable. The file belongs to the server's user, because a copy must read and replace it. */
export function writeAmongData({ site, setup }: LegPlace, name: string, line: string) {
  const write = `${WRITE_WHOLE}; printf '%s\\n' "$1" | write_whole "$0" 600`;
  return setup.run('sh', '-c', write, `${site.directory}/${name}`, line);
}

/** The control file comes second, because its checkpoint only advances. */
async function readGeneration(place: LegPlace) {
  const file = await readJson(`${place.site.directory}/${GENERATION}`, generationFileSchema, place);
  const control = await readControl(place);
  const fits = control?.identifier === file?.identifier;
  const isTrue = file !== null && control !== null && fits && control.checkpoint >= file.checkpoint;
  return { control, generation: isTrue ? file.generation : null };
}

/** Null if the file is missing, or is not what Holdfast has written. */
export async function readJson<T>(path: string, schema: z.ZodType<T>, { setup }: LegPlace) {
  const text = await setup.wait(firstBytes(path).catch(nullIfMissing));
  try {
    return schema.parse(JSON.parse(text ?? ''));
  } catch {
    return null;
  }
}

async function withoutDatabase(directory: string): Promise<LegReading['holds']> {
  await using entries = await opendir(directory).catch(nullIfMissing);
  const first = await entries?.read();
  if (!first) return 'nothing';
  return first.name === 'lost+found' && !(await entries?.read()) ? 'mount-point' : 'other';
}
