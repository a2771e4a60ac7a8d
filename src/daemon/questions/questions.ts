/**
 * Carries an operator's question to a member, and answers the questions of other members. It needs no majority.
 * It sends a question once, and checks no rights: the asking node's socket has done that.
 */
import { HoldfastError, messageOf } from '../../lib/error.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';
import type { QuestionMessage } from '../../mesh/control.ts';
import type { Question, Reply } from '../../mesh/question.ts';
import type { OfKind } from '../events.ts';
import { isAboutMirror, type LocalMirrors } from '../mirror/io/local-mirrors.ts';
import { type FileComparison, isAboutFiles } from '../owner/io/file-comparison.ts';
import { isAboutReplica } from '../replica/io/local-replicas.ts';
import type { Ports } from '../world.ts';
import { type Encryption, isAboutEncryption } from './encryption.ts';

const REPLY_LIMIT_MS: Millis = 5_000;
/** A question may block a thread on a frozen disk, and the log needs the same pool. */
const MOST_AT_ONCE = 3;

const failed = (detail: string): Reply => ({ kind: 'failed', detail });

export class Questions {
  readonly #ports: Ports;
  readonly #mirrors: Pick<LocalMirrors, 'answer' | 'replicas'> | undefined;
  readonly #encryption: Pick<Encryption, 'answer'> | undefined;
  readonly #files: Pick<FileComparison, 'answer'> | undefined;
  /** The key is the asked node and the request id. */
  readonly #asked = new Map<string, (reply: Reply) => void>();
  /** Equal questions share one answer. */
  readonly #answering = new Map<string, Promise<Reply>>();
  #lastRequestId = 0;

  constructor(
    ports: Ports,
    mirrors?: Pick<LocalMirrors, 'answer' | 'replicas'>,
    encryption?: Pick<Encryption, 'answer'>,
    files?: Pick<FileComparison, 'answer'>,
  ) {
    this.#files = files;
    this.#encryption = encryption;
    this.#ports = ports;
    this.#mirrors = mirrors;
  }

  /** `to` may be this node. @throws {HoldfastError} NODE_UNANSWERED */
  async ask<Q extends Question>(
    to: NodeId,
    question: Q,
    timeoutMs = REPLY_LIMIT_MS,
  ): Promise<OfKind<Reply, Q['kind']>> {
    const { clock, mesh, node } = this.#ports;
    const from = node.config.node;
    const requestId = ++this.#lastRequestId;
    const key = `${to} ${requestId}`;
    const head = { from, to, requestId, incarnation: node.incarnation };
    const send = (resolve: (reply: Reply) => void): void => {
      this.#asked.set(key, resolve);
      mesh.sendControl({ kind: 'question', ...head, question });
    };
    const reply = await withDeadline({
      clock,
      timeoutMs,
      work: () => (to === from ? this.#answer(question) : new Promise<Reply>(send)),
      late: () => failed('no answer in time'),
    });
    this.#asked.delete(key);
    if (reply.kind === question.kind) return reply as OfKind<Reply, Q['kind']>;
    const detail = reply.kind === 'failed' ? reply.detail : 'it answered another question';
    throw new HoldfastError('NODE_UNANSWERED', { node: to, detail });
  }

  /** Never rejects. */
  async receive(message: QuestionMessage): Promise<void> {
    const { mesh, node } = this.#ports;
    const { from, to, requestId, incarnation } = message;
    if (message.kind === 'question') {
      const reply = await this.#answer(message.question);
      const head = { from: to, to: from, requestId, incarnation };
      mesh.sendControl({ kind: 'question-reply', ...head, reply });
    } else if (incarnation === node.incarnation) {
      this.#asked.get(`${from} ${requestId}`)?.(message.reply);
    }
  }

  async #answer(question: Question): Promise<Reply> {
    const { inspect } = this.#ports;
    if (this.#mirrors !== undefined && isAboutMirror(question))
      return await this.#mirrors.answer(question).catch((error) => failed(messageOf(error)));
    if (this.#mirrors !== undefined && isAboutReplica(question))
      return await this.#mirrors.replicas
        .answer(question)
        .catch((error) => failed(messageOf(error)));
    if (this.#encryption !== undefined && isAboutEncryption(question))
      return await this.#encryption.answer(question).catch((error) => failed(messageOf(error)));
    if (this.#files !== undefined && isAboutFiles(question))
      return await this.#files.answer(question).catch((error) => failed(messageOf(error)));
    if (inspect === undefined) return failed('it answers no questions');
    // It blocks no thread, and must not crowd out the other check of the same move.
    if (question.kind === 'fresh-verdicts')
      return await inspect(question).catch((error) => failed(messageOf(error)));
    const key = JSON.stringify(question);
    if (this.#answering.size >= MOST_AT_ONCE && !this.#answering.has(key))
      return failed('it is busy with other questions');
    return await this.#answering.getOrInsertComputed(key, () =>
      inspect(question)
        .catch((error: unknown) => failed(messageOf(error)))
        .finally(() => this.#answering.delete(key)),
    );
  }
}
