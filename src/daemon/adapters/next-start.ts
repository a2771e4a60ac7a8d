/**
 * The owner's answer before an operator's restart or reload: whether these services would start again. The monitor's
 * last audit does not do, because the operator has usually edited the configuration a moment ago.
 */
import { clipped } from '../../cluster/apply-result.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Question, Reply } from '../../mesh/question.ts';
import { OK } from '../../resources/agent.ts';
import type { OfKind } from '../events.ts';
import { contextOf } from '../owner/owned-group.ts';
import type { Runtime } from '../runtime.ts';
import { callAgent } from './call-agent.ts';
import { dataRecordsOf } from './data-records.ts';

/** Below the time for which the asking node waits. */
const ANSWER_WITHIN_MS: Millis = 4_000;

/** A check that fails or is late refuses nothing, because a restart may be the remedy for that. */
export async function checkNextStart(
  runtime: Runtime,
  question: OfKind<Question, 'next-start'>,
): Promise<OfKind<Reply, 'next-start'>> {
  const { driver, world } = runtime;
  const group = groupOf(driver.replica.state, question.group);
  const owned = driver.groups.owned(question.group);
  if (group === null || owned?.run.epoch !== group.epoch)
    return { kind: 'next-start', refusal: null };
  const { resources } = owned;
  const context = { ...contextOf(driver, group), resources: resources.definitions };
  const log = { state: () => driver.replica.state, submit: runtime.submit.bind(runtime) };
  const dataRecords = dataRecordsOf(log, context);
  const running = resources
    .states()
    .flatMap(({ name, state }) => (state === 'started' ? name : []));
  const checks = resources.definitions
    .filter(({ name }) => question.resources.includes(name) && running.includes(name))
    .map(async (resource) => {
      const { code, detail } = await callAgent(world, {
        type: resource.type,
        timeoutMs: ANSWER_WITHIN_MS,
        outer: new AbortController().signal,
        work: async (agent, signal) =>
          (await agent.checkNextStart?.(resource, { ...context, dataRecords, signal })) ?? OK,
      });
      const subject = `${resource.name} of ${question.group}`;
      return code === 'RESTART_UNSAFE' ? `${subject} would not survive a restart: ${detail}` : [];
    });
  const [refusal] = (await Promise.all(checks)).flat();
  return { kind: 'next-start', refusal: refusal === undefined ? null : clipped(refusal) };
}
