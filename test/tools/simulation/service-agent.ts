/**
 * A simulated service is an application that checks its data first, with production's decision and records.
 * Its directory is only an identity in `Cluster.serviceData`. The ledger does not lie in it.
 */
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { ActionContext, Outcome } from '../../../src/resources/agent.ts';
import { failed } from '../../../src/resources/outcome.ts';
import { decide } from '../../../src/resources/service/decide.ts';
import { type AgentOptions, ApplicationAgent } from './agents.ts';
import type { Cluster } from './cluster.ts';

const CREATION_MS = 10;

/** As long as the refusals of the real agent, which also say how to convert the data. */
export const REFUSAL = `${'the directory does not hold the recorded data, '.repeat(8)}so nothing was changed`;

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
      return await super.preflight(definition, context);
    }
    const missing = `${definition.type} ${expected.record.version}`;
    return { ...failed('SERVICE_VERSION_UNFIT', missing), missing };
  }

  protected override async up(
    definition: ResourceDefinition,
    context: ActionContext,
  ): Promise<Outcome> {
    const { clock, illness, sabotage } = this.options;
    const { serviceData, checkers } = this.#cluster;
    const { group, node, signal } = context;
    const records = assertDefined(context.dataRecords, 'the records');
    const ignoresRecord = sabotage.has('ignore-data-record');
    const found = serviceData.get(group);
    const decision = decide(
      ignoresRecord ? { kind: 'any-or-none' } : records.expected(definition.name),
      found === undefined ? { kind: 'none' } : { kind: 'data', identity: found },
    );
    if (decision === 'missing') return failed('SERVICE_DATA_MISSING', REFUSAL);
    if (decision === 'different') return failed('SERVICE_DATA_DIFFERENT', REFUSAL);
    const identity = found ?? `the data created at ${this.#cluster.clock.now()} ms`;
    if (decision === 'create') {
      serviceData.set(group, identity);
      await clock.after(CREATION_MS, signal);
    }
    if (decision !== 'serve' && !ignoresRecord) {
      const record = { identity, version: illness().serviceVersion, accounts: [] };
      await records.commit(definition.name, record, signal);
    }
    checkers.serviceData.launched(group, node, identity);
    return await super.up(definition, context);
  }
}
