/**
 * Sends commands to one path by the programs of sg3-utils. It is the slow reference for the SG_IO adapter.
 *
 * These programs have traps:
 * - Exit status 24 means a reservation conflict, but misuse can look the same.
 * - Without `--readonly`, a read opens the disk for writing, and udev then scans it again.
 * - A dead path gives status 0 and an empty answer. Only `Host_status=` in the output shows the failure.
 *
 * Reference: sg3_utils(8) "EXIT STATUS", sg_persist(8), sg_vpd(8), sg_reset(8).
 */
import { HoldfastError } from '../../../lib/error.ts';
import { identityOf } from '../../../system/disk/block-device.ts';
import { CommandQueue, KERNEL_TIMEOUT_MS, type Turn } from '../../../system/disk/command-queue.ts';
import { hasPathFailed } from '../../../system/disk/sg-io.ts';
import { type Completion, run } from '../../../system/process/run.ts';
import type {
  FenceCapabilities,
  PathId,
  PrCommand,
  PrReply,
  PrStatus,
} from '../../fence-device.ts';
import { changesDisk, isAnswered, pastAttentions } from '../../fence-device.ts';
import { formatKey } from '../../protocol/key.ts';
import type { PathCommands } from '../real-disk.ts';
import { parseAnswer, parseCapabilities, withoutQuirk } from '../scsi/commands.ts';

const NOT_READY = 2;
const TIMED_OUT = 33;
const IN = ['sg_persist', '--in', '--no-inquiry', '--readonly', '--hex'];
const OUT = ['sg_persist', '--out', '--no-inquiry'];

export class SgPersistPath implements PathCommands {
  readonly #path: PathId;
  readonly #queue = new CommandQueue();

  constructor(options: { path: PathId }) {
    this.#path = options.path;
  }

  async execute(command: PrCommand, signal: AbortSignal): Promise<PrReply> {
    const path = this.#path;
    const ended = await this.#run(toArguments(command), { signal, isRead: !changesDisk(command) });
    const notReady = ended?.status === NOT_READY;
    const kind = withoutQuirk(command.kind, notReady, outcomeOfCompletion(ended));
    if (kind !== 'good' || ended === null) return { kind, path };
    return { ...parseAnswer(command, answer(ended.stdout)), path };
  }

  async identity(signal: AbortSignal): Promise<string | null> {
    const text = await this.#read(['sg_vpd', '--page=0x83', '-HHHH'], signal);
    return text === null ? null : identityOf(hexBytes(text));
  }

  async capabilities(signal: AbortSignal): Promise<FenceCapabilities | null> {
    const text = await this.#read([...IN, '--report-capabilities'], signal);
    const data = text === null ? null : dumpBytes(text);
    return data === null || data.length < 8 ? null : parseCapabilities(data);
  }

  async close(): Promise<void> {
    // Nothing is open between two commands.
  }

  async #read(argv: readonly string[], signal: AbortSignal): Promise<string | null> {
    const { kind, ended } = await pastAttentions(async () => {
      const ended = await this.#run(argv, { signal, isRead: true });
      return { kind: outcomeOfCompletion(ended), ended };
    });
    return isAnswered(kind, this.#path) && ended !== null ? ended.stdout : null;
  }

  /**
   * Null: no answer. The signal kills no program, because its command would stay in the kernel.
   *
   * @throws HoldfastError COMMAND_NOT_FOUND
   */
  async #run(argv: readonly string[], turn: Turn): Promise<Completion | null> {
    const send = () => run([...argv, this.#path], { timeoutMs: KERNEL_TIMEOUT_MS });
    try {
      return await this.#queue.run(turn, send);
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'COMMAND_TIMED_OUT') return null;
      throw error;
    }
  }
}

export function toArguments(command: PrCommand): readonly string[] {
  switch (command.kind) {
    case 'read-keys':
      return [...IN, '--read-keys'];
    case 'read-reservation':
      return [...IN, '--read-reservation'];
    case 'test-unit-ready':
      return ['sg_turs'];
    case 'synchronize-cache':
      return ['sg_sync'];
    case 'logical-unit-reset':
      return ['sg_reset', '--device', '--no-escalate'];
    case 'register':
      return [
        ...OUT,
        '--register',
        `--param-rk=${formatKey(command.current)}`,
        `--param-sark=${formatKey(command.key)}`,
        ...(command.aptpl ? ['--param-aptpl'] : []),
      ];
    case 'reserve':
      return [
        ...OUT,
        '--reserve',
        `--param-rk=${formatKey(command.key)}`,
        `--prout-type=${command.type}`,
      ];
    default:
      return [
        ...OUT,
        command.kind === 'preempt' ? '--preempt' : '--preempt-abort',
        `--param-rk=${formatKey(command.key)}`,
        `--param-sark=${formatKey(command.victim)}`,
        `--prout-type=${command.type}`,
      ];
  }
}

/** What became of the command; null: the program did not end in time. */
export function outcomeOfCompletion(ended: Completion | null): PrStatus {
  if (ended === null) return 'timeout';
  const host = /Host_status=0x([0-9a-f]+)/.exec(ended.stderr + ended.stdout)?.[1];
  if (host === undefined) return outcomeOfStatus(ended.status);
  return hasPathFailed(Number.parseInt(host, 16)) ? 'path-lost' : 'timeout';
}

/** sg3_utils(8), "EXIT STATUS". */
export function outcomeOfStatus(status: number): PrStatus {
  switch (status) {
    case 0:
    case 21: // recovered error
      return 'good';
    case 5: // illegal request
    case 9: // invalid operation code
      return 'not-supported';
    case 6:
      return 'unit-attention';
    case NOT_READY: // The status does not say whether that will last.
    case 11: // aborted command
    case 26: // busy
    case 27: // task set full
      return 'busy';
    case 24:
      return 'reservation-conflict';
    case 29: // task aborted
    case TIMED_OUT:
      return 'timeout';
    default:
      return 'path-lost';
  }
}

/** Rebuilds the SPC-4 header, since sg_persist prints generation and length as text before the dump. */
function answer(text: string): Buffer {
  const body = dumpBytes(text);
  const header = Buffer.alloc(8);
  header.writeUInt32BE(Number.parseInt(/PR generation=0x([0-9a-f]+)/.exec(text)?.[1] ?? '0', 16));
  header.writeUInt32BE(body.length, 4);
  return Buffer.concat([header, body]);
}

/** Lines such as ` 10     ff f1 00 02 00 00 00 03  00 00 …`: an offset, then bytes. */
function dumpBytes(text: string): Buffer {
  const lines = [...text.matchAll(/^ ?[0-9a-f]{2,} {3,}((?:[0-9a-f]{2}\s*)+)$/gm)];
  return hexBytes(lines.map((line) => line[1]).join(' '));
}

function hexBytes(text: string): Buffer {
  return Buffer.from(text.replace(/[^0-9a-f]/g, ''), 'hex');
}
