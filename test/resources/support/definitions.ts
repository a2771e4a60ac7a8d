import type { Parameter, ResourceDefinition } from '../../../src/cluster/definition.ts';
import type { ActionContext } from '../../../src/resources/agent.ts';

/** A resource with generous bounds: tests run on busy machines. */
export function resource(
  type: string,
  parameters: Readonly<Record<string, Parameter>>,
  fields: Partial<ResourceDefinition> = {},
): ResourceDefinition {
  return {
    name: `${type}-1`,
    type,
    needs: [],
    parameters,
    startTimeoutMs: 20_000,
    stopTimeoutMs: 20_000,
    monitorIntervalMs: 1_000,
    monitorTimeoutMs: 20_000,
    ...fields,
  };
}

/** The disks that `filesystemOn` has defined. Each context lists them. */
const disks: ResourceDefinition[] = [];

/** A file system together with a disk resource for its `device`. */
export function filesystemOn(
  { device = '', ...parameters }: Readonly<Record<string, Parameter>>,
  fields: Partial<ResourceDefinition> = {},
): ResourceDefinition {
  const disk = `disk-${disks.length}`;
  disks.push(resource('disk', { device }, { name: disk }));
  return resource('filesystem', { ...parameters, disk }, fields);
}

export const deviceOf = async (disk: ResourceDefinition) => String(disk.parameters['device']);

export function contextOf(fields: Partial<ActionContext> = {}): ActionContext {
  return {
    group: 'db',
    node: 'node1',
    nodeNumber: 1,
    clusterId: `test-${process.pid}`,
    epoch: 7,
    reason: 'failover',
    previousOwner: 'node2',
    resources: disks,
    predecessorFenced: true,
    lastEpoch: 7,
    signal: new AbortController().signal,
    ...fields,
  };
}
