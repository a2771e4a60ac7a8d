/**
 * Carries the questions about encryption between two daemons: the trial of an interconnect, and the keys of a volume's
 * locks. Their secrets never reach the driver, so no trace or log can show them.
 */
import { encryptsLocks } from '../../cluster/encryption.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Interconnect, NodeId } from '../../lib/ids.ts';
import { type Daemons, daemonsOf } from '../../linux/network/endpoint.ts';
import type { Question, Reply } from '../../mesh/question.ts';
import type { Context } from '../context.ts';
import type { OfKind } from '../events.ts';
import type { World } from '../world.ts';

type EncryptionQuestion = OfKind<Question, 'encryption-trial' | 'lock-key'>;

export type EncryptionWorld = Pick<World, 'secret' | 'encryption' | 'logger'> & {
  readonly node: Context<'replica'>;
  readonly ask: (
    to: NodeId,
    question: EncryptionQuestion,
  ) => Promise<OfKind<Reply, 'encryption-trial' | 'lock-key'>>;
};

export function isAboutEncryption(question: Question): question is EncryptionQuestion {
  return question.kind === 'encryption-trial' || question.kind === 'lock-key';
}

/** The committed addresses of this daemon and of a peer's. Null: one of them has none on that interconnect. */
export function daemonsOn(
  { config, members }: Context<'config' | 'members'>,
  peer: NodeId,
  over: Interconnect,
): Daemons | null {
  const memberOf = (name: NodeId) => members.all.find(({ node }) => node === name);
  return daemonsOf({ own: memberOf(config.node), peer: memberOf(peer) }, over);
}

export class Encryption {
  readonly #world: EncryptionWorld;

  constructor(world: EncryptionWorld) {
    this.#world = world;
  }

  /** @throws HoldfastError ENCRYPTION_BLOCKED, ENCRYPTION_UNAVAILABLE, NODE_UNANSWERED */
  async tryWith(peer: NodeId, daemons: Daemons): Promise<void> {
    const secret = this.#world.secret();
    const trial = await this.#world.encryption.prepareTrial(daemons, secret, 'caller');
    await this.#ask(peer, { kind: 'encryption-trial', ...rolesOf(daemons), secret });
    if (await trial.run()) return;
    const [here, there] = [daemons.own, daemons.peer].map(
      ({ host, port }) => `port ${port} of ${host}`,
    );
    const detail = `encrypted packets of full size do not pass between UDP ${here} and ${there}`;
    throw new HoldfastError('ENCRYPTION_BLOCKED', { detail });
  }

  /** Returns the secret of a new key that the peer now accepts. @throws HoldfastError */
  async offerLockKey(peer: NodeId, daemons: Daemons, inUse: readonly number[]): Promise<string> {
    const secret = this.#world.secret();
    await this.#ask(peer, { kind: 'lock-key', ...rolesOf(daemons), secret, inUse });
    return secret;
  }

  async answer(question: EncryptionQuestion): Promise<Reply> {
    const { encryption, logger, node } = this.#world;
    const { kind, secret } = question;
    const daemons = { own: question.called, peer: question.caller };
    try {
      // Nothing would remove such a key, and it would later pass for the proof of a trial.
      if (kind === 'lock-key' && !encryptsLocks(node.replica.state))
        throw new HoldfastError('ENCRYPTION_UNAVAILABLE', { detail: 'its log asks for none' });
      if (kind === 'lock-key') await encryption.acceptLockKey(daemons, secret, question.inUse);
      else
        (await encryption.prepareTrial(daemons, secret, 'called'))
          .run()
          .catch((error: unknown) =>
            logger.warn('a trial of the encryption has failed', { detail: String(error) }),
          );
      return { kind, problem: null };
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return { kind, problem: { code: error.code, detail: String(error.context['detail']) } };
    }
  }

  async #ask(peer: NodeId, question: EncryptionQuestion): Promise<void> {
    const { problem } = await this.#world.ask(peer, question);
    if (problem !== null)
      throw new HoldfastError('ENCRYPTION_UNAVAILABLE', { detail: `${peer}: ${problem.detail}` });
  }
}

function rolesOf({ own, peer }: Daemons) {
  return { caller: own, called: peer };
}
