/**
 * A simulated service is an application that checks its data first, with production's decision and records.
 * Its directory is only a mark in `Cluster.serviceData`. The ledger does not lie in it.
 */
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { ActionContext, Outcome } from '../../../src/resources/agent.ts';
import { failed } from '../../../src/resources/outcome.ts';
import {
  type DataDecision,
  decide,
  type FoundData,
} from '../../../src/resources/services/decide.ts';
import type { Mark } from '../../../src/resources/services/identity.ts';
import { type AgentOptions, ApplicationAgent } from './agents.ts';
import type { Cluster } from './cluster.ts';

const CREATION_MS = 10;
const LOOK_EVERY_MS = 5;

/** As long as the refusals of the real agent, which also say how to convert the data. */
export const REFUSAL = `${'the directory does not hold the recorded data, '.repeat(8)}so nothing was changed`;

/** `content` is what a client would see. A backup has the identity of the data, but other content. */
export type SimulatedData = Mark & { readonly content: string };

export class ServiceAgent extends ApplicationAgent {
  readonly #cluster: Cluster;

  constructor(options: AgentOptions, cluster: Cluster) {
    super(options);
    this.#cluster = cluster;
  }

  override async preflight(
    definition: ResourceDefinition,
    context: ActionContext,
  ): Promise<Outcome> {
    const expected = context.dataRecords?.expected(definition.name);
    if (
      expected?.kind !== 'recorded' ||
      expected.record.version === this.options.illness().serviceVersion
    ) {
      const outcome = await super.preflight(definition, context);
      const isLacking = outcome.status === 0 && this.options.illness().lacksLocale;
      return isLacking
        ? { ...outcome, code: 'SERVICE_NEED_MISSING', missing: 'locale de_DE' }
        : outcome;
    }
    const missing = `${definition.type} ${expected.record.version}`;
    return { ...failed('SERVICE_VERSION_UNFIT', missing), missing };
  }

  override async monitor(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const health = await super.monitor(definition, context);
    if (health.status !== 0) return health;
    const refusal = refusalOf(this.#decide(definition, context));
    context.dataRecords?.judgeRestart(definition.name, refusal?.detail ?? null);
    return refusal === null ? health : { ...refusal, status: 190 };
  }

  protected override async up(
    definition: ResourceDefinition,
    context: ActionContext,
  ): Promise<Outcome> {
    const { clock, illness } = this.options;
    const { serviceData, checkers } = this.#cluster;
    const { group, node, signal } = context;
    const records = assertDefined(context.dataRecords, 'the records');
    const decision = this.#decide(definition, context);
    const refusal = refusalOf(decision);
    if (refusal !== null) return refusal;
    const created = `the data created at ${this.#cluster.clock.now()} ms`;
    const found = serviceData.get(group) ?? {
      identity: created,
      content: created,
      stamp: { atMs: 0 },
    };
    const { identity, content } = found;
    const stamp = { atMs: found.stamp.atMs + 1 };
    serviceData.set(group, { identity, content, stamp });
    if (decision === 'create') await clock.after(CREATION_MS, signal);
    if (records.expected(definition.name).kind !== 'recorded') {
      const record = { identity, version: illness().serviceVersion, accounts: [] };
      await records.commit(definition.name, record, signal);
    }
    records.stamp(definition.name, identity, stamp);
    checkers.serviceData.launched(group, node, content);
    this.launching(context);
    const outcome = await super.up(definition, context);
    while (outcome.status === 0 && context.awaitsAddresses?.())
      await clock.after(LOOK_EVERY_MS, signal);
    return outcome;
  }

  /** The checks have passed, and the server is launched in this instant. */
  protected launching(_context: ActionContext): void {}

  #decide({ name }: ResourceDefinition, { group, dataRecords }: ActionContext): DataDecision {
    const data = this.#cluster.serviceData.get(group);
    const found: FoundData = data === undefined ? { kind: 'none' } : { kind: 'marked', ...data };
    return this.options.sabotage.has('ignore-data-record')
      ? decide({ kind: 'any-or-none' }, found)
      : decide(assertDefined(dataRecords, 'the records').expected(name), found);
  }
}

function refusalOf(decision: DataDecision): Outcome | null {
  if (decision === 'create' || decision === 'adopt' || decision === 'serve') return null;
  return failed(
    decision === 'missing' ? 'SERVICE_DATA_MISSING' : 'SERVICE_DATA_DIFFERENT',
    REFUSAL,
  );
}
