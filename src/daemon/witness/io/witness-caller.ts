/** Performs the commands to the witness. Each command gets exactly one answer, at its deadline at the latest. */
import { soonMs } from '../../../cluster/timing.ts';
import { parseWitnessAddress } from '../../../cluster/witness-address.ts';
import { HoldfastError, messageOf } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import type { WitnessCommand } from '../../../raft/witness/proxy.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';
import type { Roster, WitnessAnswer, WitnessStore } from '../store.ts';
import { parseRecord, recordText } from './record-text.ts';

const TRIAL_LIMIT_MS: Millis = 5_000;
/** A disk gets as long as it has been slow already, up to this limit, while no lease waits for the command. */
const SLOW_DISK_LIMIT_MS: Millis = 15_000;

export class WitnessCaller {
  readonly #ports: Ports;
  #store: Promise<WitnessStore> | undefined;
  #isDisk = false;
  /** Since then, no command has succeeded in time. */
  #slowSinceMs: Millis | null = null;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  perform(output: OfKind<Output, 'use-witness' | 'ask-witness'>): void {
    if (output.kind === 'use-witness') this.use(output.address);
    else void this.ask(output.command);
  }

  stop(): void {
    this.use(null);
  }

  /** Null closes the store. */
  use(address: string | null): void {
    const { logger, openWitness } = this.#ports;
    this.#store
      ?.then((store) => store.close())
      .catch((error: unknown) =>
        logger.warn('the witness was not closed', { detail: String(error) }),
      );
    this.#isDisk = parseWitnessAddress(address ?? '')?.kind === 'disk';
    this.#store = address === null ? undefined : openWitness?.(address, () => this.#roster());
    // Each command reports a store that did not open.
    this.#store?.catch(() => undefined);
  }

  async ask(command: WitnessCommand): Promise<void> {
    const { clock, node, post } = this.#ports;
    const { checkQuorumMs } = node.config.timeouts;
    const askedMs = clock.now();
    this.#slowSinceMs ??= askedMs;
    const untilMs = askedMs + Math.min(askedMs - this.#slowSinceMs, SLOW_DISK_LIMIT_MS);
    const mayWait = () =>
      this.#isDisk && clock.now() < untilMs && node.witness.mayBeSlow(clock.now());
    // A later answer could not keep a lone leader in office.
    const answer = await this.#answer(command, checkQuorumMs, mayWait);
    if (answer.kind !== 'failed' && clock.now() - askedMs <= checkQuorumMs)
      this.#slowSinceMs = null;
    post({ kind: 'witness-answer', answer });
  }

  /** Reads another store once. The store in use stays open. */
  async tryOut(address: string): Promise<WitnessAnswer> {
    const other = new WitnessCaller(this.#ports);
    other.use(address);
    return await other.#answer({ kind: 'read' }, TRIAL_LIMIT_MS).finally(() => other.stop());
  }

  /** After `timeoutMs`, it asks `mayWait` again and again. */
  async #answer(
    command: WitnessCommand,
    timeoutMs: Millis,
    mayWait = () => false,
  ): Promise<WitnessAnswer> {
    const { clock, node } = this.#ports;
    const askedMs = clock.now();
    const over = new AbortController();
    const work = this.#call(command, over.signal).catch(failed);
    for (let waitMs = timeoutMs; ; waitMs = soonMs(node.config.timeouts)) {
      const limit = { clock, timeoutMs: waitMs, work: () => work, late: () => null };
      const answer = await withDeadline<WitnessAnswer | null>(limit);
      if (answer !== null) return answer;
      if (!mayWait()) break;
    }
    over.abort(new HoldfastError('ACTION_TIMED_OUT'));
    return failed(`no answer within ${Math.round(clock.now() - askedMs)} ms`);
  }

  async #call(command: WitnessCommand, signal: AbortSignal): Promise<WitnessAnswer> {
    const store = await this.#store;
    if (store === undefined) return failed('this node has no path to a witness');
    if (command.kind === 'read')
      return { kind: 'read', record: parseRecord(await store.read(signal)) };
    const texts = { expected: recordText(command.expected), next: recordText(command.next) };
    return { kind: (await store.swap(texts, signal)) ? 'swapped' : 'miscompared' };
  }

  #roster(): Roster {
    const { raft, replica, witness } = this.#ports.node;
    const { state, appliedIndex, appliedTerm } = replica;
    const peerIds = Object.values(state.members).map(({ member }) => member.peerId);
    const isNewest = raft.role === 'leader' && appliedTerm === raft.term;
    return { index: appliedIndex, peerIds, mustMatch: isNewest && !witness.isVoter };
  }
}

function failed(error: unknown): WitnessAnswer {
  if (error instanceof HoldfastError && error.code.startsWith('WITNESS_')) {
    return { kind: 'failed', code: error.code, detail: String(error.context['detail'] ?? '') };
  }
  return { kind: 'failed', code: 'WITNESS_UNREACHABLE', detail: messageOf(error) };
}
