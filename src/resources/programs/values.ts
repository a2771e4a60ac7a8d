/** The parameters that the types with programs share. */
import { constants } from 'node:os';
import { z } from 'zod';
import type { Parameter } from '../../cluster/definition.ts';
import { writtenDuration } from '../../lib/duration.ts';
import { assignments, variablesIn } from '../../linux/process/variables.ts';
import { endpoint, word, words } from '../values.ts';

export const environment = z
  .record(
    z
      .string()
      .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'expected the name of an environment variable')
      .refine((key) => !key.startsWith('HOLDFAST_'), 'Holdfast sets HOLDFAST_…; use another name'),
    z.union([word, z.number(), z.boolean()]),
  )
  .transform(assignments);

export const probe = z.union(
  [
    z.strictObject({ tcp: endpoint }).transform(({ tcp }) => ['tcp', tcp]),
    z
      .strictObject({
        http: z
          .url({ protocol: /^https?$/, error: 'expected an http or https URL' })
          .refine((url) => !/^\w+:\/\/[^/?#]*@/.test(url), 'expected a URL without a password'),
      })
      .transform(({ http }) => ['http', http]),
    z.strictObject({ command: words }).transform(({ command }) => ['command', ...command]),
  ],
  'expected one of {tcp: host:port}, {http: URL} or {command: [words]}',
);

export const progressSource = z.enum(['postgresql', 'mariadb', 'output']);
export type ProgressSource = z.infer<typeof progressSource>;

export const signalName = z
  .string()
  .regex(/^SIG[A-Z0-9]+$/, { error: 'expected a signal such as SIGTERM or SIGINT', abort: true })
  .refine((signal) => signal in constants.signals, 'expected a signal that Linux knows');

/** Only the agent knows these parameters. It checks them on the node. */
export const agentParameters = z
  .record(
    z.string().regex(/^[A-Za-z_][\w-]*$/, 'expected the name of a parameter'),
    z.union([word, z.number(), z.boolean()]),
  )
  .transform(assignments);

/** A definition holds these as numbers of milliseconds. A test compares the list with the manifests. */
const DURATIONS = ['hold-clients', 'link-grace', 'max-lag', 'recovery-time'];

/** Turns a committed parameter back into its form in a file, so that one schema checks both. */
export function asWritten(key: string, value: Parameter): unknown {
  if (DURATIONS.includes(key) && typeof value === 'number') return writtenDuration(value);
  if (typeof value !== 'object') return value;
  if (key === 'environment' || key === 'parameters') return variablesIn(value);
  if (key !== 'readiness' && key !== 'monitor') return value;
  const [kind = '', ...rest] = value;
  return { [kind]: kind === 'command' ? rest : rest[0] };
}
