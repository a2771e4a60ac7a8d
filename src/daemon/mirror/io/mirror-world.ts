/** What the mirrors of a node need from the runtime. */
import type { Applied } from '../../../cluster/apply/apply.ts';
import type { Command } from '../../../cluster/command.ts';
import { cleanLine } from '../../../lib/clean-text.ts';
import { detailOf, HoldfastError } from '../../../lib/error.ts';
import type { Interconnect, Millis, NodeId } from '../../../lib/ids.ts';
import type { Question, Reply } from '../../../mesh/question.ts';
import type { MirrorProblem } from '../../../mirror/leg-state.ts';
import type { Context } from '../../context.ts';
import type { OfKind } from '../../events.ts';
import type { Encryption } from '../../questions/encryption.ts';
import type { World } from '../../world.ts';

export type MirrorWorld = Pick<World, 'clock' | 'logger' | 'secret' | 'mirrors' | 'crash'> & {
  readonly node: Context<'config' | 'replica' | 'members' | 'detection' | 'pulse' | 'groups'>;
  /** Null: no majority has answered in time. */
  readonly submit: (command: Command, timeoutMs: Millis) => Promise<Applied | null>;
  readonly confirmRead: (timeoutMs: Millis) => Promise<boolean>;
  readonly ask: <Q extends OfKind<Question, 'mirror-export' | 'mirror-mark'>>(
    to: NodeId,
    question: Q,
  ) => Promise<OfKind<Reply, Q['kind']>>;
  readonly tryEncryption: Encryption['tryWith'];
};

/** A commit that is still open then is planned anew. */
const COMMIT_WITHIN_MS: Millis = 1_000;

/** @throws HoldfastError NO_QUORUM, after which the entry may still be committed; the log's refusal */
export async function commit(world: Pick<MirrorWorld, 'submit'>, command: Command): Promise<void> {
  const outcome = await world.submit(command, COMMIT_WITHIN_MS);
  if (outcome === null) throw new HoldfastError('NO_QUORUM', { detail: `for ${command.kind}` });
  if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
}

/** The interconnects on which this daemon and the peer's hear each other. */
export function waysTo(
  { node, clock }: Pick<MirrorWorld, 'node' | 'clock'>,
  peer: NodeId,
): readonly Interconnect[] {
  const links = node.detection.view(clock.now(), []).nodes[peer]?.links ?? {};
  return Object.keys(links).filter((over) => links[over]?.state === 'alive' && links[over].hearsUs);
}

/** The error may quote a program. @throws what it is given, unless that is an operating error */
export function problemOf(error: unknown): MirrorProblem {
  if (!(error instanceof HoldfastError)) throw error;
  const { detail } = error.context;
  return {
    code: error.code,
    detail: cleanLine(typeof detail === 'string' ? detail : detailOf(error)),
  };
}
