/**
 * This node's part in `holdfast disk grow`. A standby rescans the group's disks. The owner grows the stack
 * (`resources/storage/grow.ts`). That may take longer than a question may, so it is a job, and the operator asks again.
 *
 * Each change needs the job's epoch, a valid lease and running storage. If a command outlasts them, the next owner's
 * reservation refuses its writes.
 */

import { randomUUID } from 'node:crypto';
import { isSharedDisk } from '../../cluster/definition.ts';
import { isMirror, legDevices } from '../../cluster/mirror.ts';
import { groupOf } from '../../cluster/queries.ts';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';
import type { Question, Reply } from '../../mesh/question.ts';
import type { StackOptions } from '../../resources/storage/devices.ts';
import { type GrowthStep, resourcesToGrow, StackGrower } from '../../resources/storage/grow.ts';
import { LINUX } from '../../resources/storage/host.ts';
import type { NodeContext } from '../context.ts';
import type { OfKind } from '../events.ts';
import { contextOf } from '../owner/group-context.ts';

type GrowQuestion = OfKind<Question, 'grow'>;
type GrowReply = OfKind<Reply, 'grow'>;

type Job = {
  readonly id: string;
  readonly question: GrowQuestion;
  readonly steps: GrowthStep[];
  /** Resolves with the problem, or with null after a success. */
  readonly ended: Promise<GrowReply['problem']>;
  isRunning: boolean;
};

/** Below the time for which the asking node waits. */
const ANSWER_WITHIN_MS: Millis = 2_000;
const RESCAN_TIMEOUT_MS: Millis = 30_000;

export class Growths {
  readonly #node: NodeContext;
  readonly #options: StackOptions;
  /** The newest job of each group. */
  readonly #jobs = new Map<GroupId, Job>();

  constructor(node: NodeContext, options: StackOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** Writes nothing to the disks. @throws HoldfastError UNKNOWN_GROUP, DISK_NOT_FOUND, DEVICE_UNREADABLE */
  async rescan(group: GroupId): Promise<Reply> {
    const context = this.#contextOf(group);
    const { deviceOf, host = LINUX } = this.#options;
    for (const disk of context.resources.filter(isSharedDisk))
      await host.refreshCapacity(await deviceOf(disk, context), { timeoutMs: RESCAN_TIMEOUT_MS });
    for (const leg of context.resources
      .filter(isMirror)
      .flatMap((mirror) => legDevices(mirror).get(context.node) ?? []))
      await host.refreshCapacity(leg, { timeoutMs: RESCAN_TIMEOUT_MS });
    return { kind: 'rescan' };
  }

  /** Begins a job, or tells how far the question's job has come. Never rejects. */
  async grow(question: GrowQuestion): Promise<GrowReply> {
    const known = this.#jobs.get(question.group);
    const refusal = refusalOf(question, known);
    if (refusal !== null)
      return { kind: 'grow', job: '', steps: [], isDone: true, problem: refusal };
    const job = known && (question.job !== null || known.isRunning) ? known : this.#begin(question);
    const end = await withDeadline<Pick<GrowReply, 'isDone' | 'problem'>>({
      clock: this.#options.clock,
      timeoutMs: ANSWER_WITHIN_MS,
      work: async () => ({ isDone: true, problem: await job.ended }),
      late: () => ({ isDone: false, problem: null }),
    });
    return { kind: 'grow', job: job.id, steps: [...job.steps], ...end };
  }

  #begin(question: GrowQuestion): Job {
    const steps: GrowthStep[] = [];
    const ended = this.#run(question, steps)
      .then(() => null, problemOf)
      .finally(() => {
        job.isRunning = false;
      });
    const job: Job = { id: randomUUID(), question, steps, ended, isRunning: true };
    this.#jobs.set(question.group, job);
    return job;
  }

  async #run(question: GrowQuestion, steps: GrowthStep[]): Promise<void> {
    const context = this.#contextOf(question.group);
    const { group, epoch, node } = context;
    const stack = resourcesToGrow(context.resources, question);
    const requireOwnership = (): void => {
      const { run, resources } = this.#node.groups.owned(group) ?? {};
      // An application that waits for free space keeps its group in the phase `starting`.
      const isOurs =
        run?.epoch === epoch &&
        run.runs &&
        this.#node.lease.covers(epoch, this.#options.clock.now());
      const started =
        (isOurs && resources?.states().filter(({ state }) => state === 'started')) || [];
      const down = stack.find(({ name }) => !started.some((resource) => resource.name === name));
      if (down === undefined) return;
      const detail = `${down.name} of ${group} does not run on ${node}`;
      throw new HoldfastError('GROW_NOT_RUNNING', { detail });
    };
    const report = (step: GrowthStep) => void steps.push(step);
    await new StackGrower(this.#options, context, question, { requireOwnership, report }).grow();
  }

  #contextOf(name: GroupId) {
    const group = groupOf(this.#node.replica.state, name);
    if (group === null) throw new HoldfastError('UNKNOWN_GROUP', { group: name });
    return { ...contextOf(this.#node, group), signal: new AbortController().signal };
  }
}

function refusalOf({ job, resource, size }: GrowQuestion, known: Job | undefined) {
  if (job !== null) {
    const detail = 'the group has moved, or the daemon of its owner has restarted';
    return job === known?.id ? null : { code: 'GROW_NOT_RUNNING', detail };
  }
  const isSame = known?.question.resource === resource && known.question.size === size;
  if (!known?.isRunning || isSame) return null;
  return { code: 'GROW_FAILED', detail: 'another growth of this group is still running' };
}

function problemOf(error: unknown): GrowReply['problem'] {
  if (!(error instanceof HoldfastError)) return { code: 'INTERNAL', detail: messageOf(error) };
  return { code: error.code, detail: Object.values(error.context).join(': ').slice(-1_000) };
}
