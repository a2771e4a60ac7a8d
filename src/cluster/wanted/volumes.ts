/** The part of `holdfast apply` that defines and deletes volumes. */
import type { VolumeDefinition } from '../definition.ts';
import { textOf } from '../difference.ts';
import type { ClusterState } from '../state.ts';
import { allVolumes, volumeOf } from '../volume-queries.ts';
import type { Change, Wanted } from './wanted.ts';

export function definedVolumes(
  state: ClusterState,
  { volumes = [] }: Wanted,
  by: string,
): Change[] {
  return volumes.flatMap((definition): Change[] => {
    const { volume: name, nodes, filesystem } = definition;
    const before = volumeOf(state, name);
    const details = before
      ? volumeDifferences(before.definition, definition)
      : [`new, at ${filesystem.directory} on ${nodes.join(', ') || 'all nodes'}`];
    if (details.length === 0) return [];
    const interrupts =
      nodes.length > 0 && (before?.members ?? []).some(({ node }) => !nodes.includes(node));
    const command = {
      kind: 'define-volume',
      definition,
      expectedRevision: before?.revision ?? 0,
      by,
    } as const;
    return [
      {
        subject: 'volume',
        name,
        what: before ? 'change' : 'create',
        words: details,
        interrupts,
        command,
      },
    ];
  });
}

/** A file without `volumes:` prunes no volume. */
export function deletedVolumes(
  state: ClusterState,
  { volumes, gone, prune }: Wanted,
  by: string,
): Change[] {
  return allVolumes(state).flatMap(({ definition: { volume: name }, members }): Change[] => {
    if (volumes?.some(({ volume }) => volume === name)) return [];
    if (!gone.includes(name) && !(prune && volumes !== undefined)) return [];
    const interrupts = members.length > 0;
    const details = [
      ...(interrupts
        ? [`it is first unmounted on ${members.map(({ node }) => node).join(', ')}`]
        : []),
      'the data stay on its disk',
    ];
    const command = { kind: 'delete-volume', volume: name, by } as const;
    return [{ subject: 'volume', name, what: 'delete', words: details, interrupts, command }];
  });
}

export function volumeDifferences(before: VolumeDefinition, after: VolumeDefinition): string[] {
  const [old, now] = [valuesOf(before), valuesOf(after)];
  return Object.keys({ ...old, ...now }).flatMap((key) => {
    const [was, is] = [old, now].map((values) => textOf(values[key] ?? '(not set)'));
    return was === is ? [] : `${key}: ${was} → ${is}`;
  });
}

function valuesOf({
  disk,
  filesystem,
  nodes,
  interconnect,
  onExpulsion,
  encrypt,
}: VolumeDefinition): Record<string, unknown> {
  return {
    ...disk.parameters,
    ...filesystem,
    nodes: nodes.length > 0 ? nodes : 'all',
    interconnect,
    'on-expulsion': onExpulsion,
    encrypt: encrypt ?? true,
    'start-timeout': `${disk.startTimeoutMs}ms`,
    'monitor-interval': `${disk.monitorIntervalMs}ms`,
    'monitor-timeout': `${disk.monitorTimeoutMs}ms`,
  };
}
