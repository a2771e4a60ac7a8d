/** What the replicated databases of a node need from the runtime. */
import type { NodeId } from '../../../lib/ids.ts';
import type { Question, Reply } from '../../../mesh/question.ts';
import type { OfKind } from '../../events.ts';
import type { MirrorWorld } from '../../mirror/io/mirror-world.ts';
import type { Ports } from '../../world.ts';

export type ReplicaWorld = Omit<MirrorWorld, 'ask' | 'mirrors' | 'tryEncryption'> &
  Pick<Ports, 'agents' | 'beforeCopy' | 'dataRecords'> & {
    readonly ask: <Q extends OfKind<Question, 'replica-invite' | 'replica-leg' | 'replica-update'>>(
      to: NodeId,
      question: Q,
    ) => Promise<OfKind<Reply, Q['kind']>>;
  };

/** `waiting`: no majority has confirmed the log since the daemon's start. */
export type Phase = 'waiting' | 'running' | 'restarting' | 'ending' | 'stopped';
