/**
 * Writes a container's variables in the form of the engine's `--env-file`, which has one line for each. For a value
 * with a line break, the file has only the name. Podman and Docker then take the value from their own environment,
 * which has the variables of the `environment-file`. The schema allows no line break in `environment`.
 *
 * Reference: podman-run(1) and docker-run(1), `--env-file`.
 */
import { HoldfastError } from '../../../lib/error.ts';
import { assignments, type Variables, variablesIn } from '../../../linux/process/variables.ts';
import { readEnvironmentFile } from '../environment-file.ts';
import type { ContainerParameters } from './engines.ts';

const hasLineBreak = (text: string): boolean => /[\r\n]/.test(text);

/**
 * @param own Holdfast's variables, which replace the others
 * @throws HoldfastError as `readEnvironmentFile`, also for a line break that the engine cannot pass on
 */
export async function variablesText(
  parameters: ContainerParameters,
  own: Variables = {},
): Promise<string> {
  const ofFile = await readEnvironmentFile({ parameters });
  const lines = assignments({ ...variablesIn(parameters.environment), ...ofFile, ...own });
  if (parameters.engine !== 'containerd')
    return lines.map((line) => (hasLineBreak(line) ? line.split('=', 1)[0] : line)).join('\n');
  const [name] = Object.entries(ofFile).find(([, value]) => hasLineBreak(value)) ?? [];
  if (name === undefined) return lines.join('\n');
  const detail = `${name} in ${parameters['environment-file']} has a line break, which ctr cannot pass on`;
  throw new HoldfastError('ENVIRONMENT_FILE_INVALID', { detail });
}
