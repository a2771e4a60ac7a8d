/** What the mirrors of a node need from the runtime. */
import type { Applied } from '../../../cluster/apply/apply.ts';
import type { Command } from '../../../cluster/command.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis, NodeId } from '../../../lib/ids.ts';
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

/** @throws what it is given, unless that is an operating error */
export function problemOf(error: unknown): MirrorProblem {
  if (!(error instanceof HoldfastError)) throw error;
  const { detail } = error.context;
  return { code: error.code, detail: typeof detail === 'string' ? detail : error.message };
}
