/**
 * Agent `luks`: opens an encrypted device.
 *
 * The key never enters the daemon. cryptsetup reads it from its file, or from a pipe. The errors and arguments of a
 * key command are not reported, because they may contain a secret.
 *
 * Reference: cryptsetup(8), "return codes"; keyctl(1); keyrings(7), "possession".
 */

import { HoldfastError } from '../../../lib/error.ts';
import { checkSecretFile } from '../../../linux/host/secret-file.ts';
import { textOf } from '../../../linux/kernel-files.ts';
import type { Action } from '../../base-agent.ts';
import type { StackHost } from '../host.ts';
import { LayerAgent, type Limit, mustHave, mustRun, oneLine } from '../layer.ts';
import { luksSchema } from './manifest.ts';

type LuksAction = Action<typeof luksSchema>;
type KeySource = LuksAction['parameters'];

const WRONG_KEY = 2;
/** A service has a private session keyring. It can read root's keys only after it has linked their keyring. */
const READ_KEYRING = 'keyctl link @u @s && keyctl pipe "$(keyctl search @u user "$0")"';

export class LuksAgent extends LayerAgent<typeof luksSchema> {
  protected readonly schema = luksSchema;
  protected readonly programs = ['cryptsetup'];
  protected override readonly modules = ['dm_crypt'];

  protected placesOf({ parameters }: LuksAction) {
    return [parameters];
  }

  protected override async checkTools(action: LuksAction): Promise<void> {
    await checkKeySource(this.host, action.parameters);
    await super.checkTools(action);
  }

  protected async open(action: LuksAction, limit: Limit): Promise<void> {
    if (this.isOpen(action)) return;
    const device = await this.deviceAt(action.parameters, action);
    const argv = ['open', '--type', 'luks', device, this.stemOf(action)];
    await cryptsetup(this.host, argv, action.parameters, limit).catch(async (error: unknown) => {
      await mustRun(this.host, 'LUKS_HEADER_MISSING', ['cryptsetup', 'isLuks', device], limit);
      throw error;
    });
  }
}

/**
 * Runs cryptsetup with the key.
 *
 * @throws HoldfastError LUKS_KEY_WRONG, LUKS_KEY_MISSING, MAPPING_FAILED, SECRET_FILE_*, COMMAND_*
 */
export async function cryptsetup(
  host: StackHost,
  args: readonly string[],
  source: KeySource,
  limit: Limit,
): Promise<void> {
  await checkKeySource(host, source);
  const argv = ['cryptsetup', ...args, '--key-file', source['key-file'] ?? '-'];
  const command = argv.join(' ');
  const { status, stderr } = await host
    .run(withKeyPipe(argv, source), limit)
    .catch((error: unknown) => {
      throw error instanceof HoldfastError ? new HoldfastError(error.code, { command }) : error;
    });
  const [detail] = /the key command ended with status \d+/.exec(stderr) ?? [];
  if (detail !== undefined) throw new HoldfastError('LUKS_KEY_MISSING', { detail });
  if (status === 0) return;
  const code = status === WRONG_KEY ? 'LUKS_KEY_WRONG' : 'MAPPING_FAILED';
  throw new HoldfastError(code, { command, detail: oneLine(stderr) });
}

function withKeyPipe(reader: readonly string[], source: KeySource): readonly string[] {
  const { 'key-keyring': description, 'key-command': command } = source;
  const writer = description
    ? ['keyctl', 'session', '-', 'sh', '-c', READ_KEYRING, description]
    : command;
  if (writer === undefined) return reader;
  // The shell gets both commands as arguments, so it interprets nothing in them.
  const failure = 'echo "the key command ended with status $?" >&2';
  const write = `shift ${reader.length}; "$@" 2>/dev/null || ${failure}`;
  const read = reader.map((_, index) => `"\${${index + 1}}"`).join(' ');
  return ['sh', '-c', `(${write}) | ${read}`, 'sh', ...reader, ...writer];
}

/** Starts no process, because a standby asks every few seconds. */
async function checkKeySource(host: StackHost, source: KeySource): Promise<void> {
  const { 'key-file': file, 'key-keyring': description, 'key-command': command } = source;
  if (file !== undefined) return await checkSecretFile(file);
  await mustHave(host, command?.[0] ?? 'keyctl');
  if (description === undefined || textOf('/proc/keys').includes(` ${description}: `)) return;
  throw new HoldfastError('LUKS_KEY_MISSING', { detail: `the keyring has no key ${description}` });
}
