/** `holdfast disk list` shows the disks of all nodes. Without a daemon, as before `init`, it shows this machine's. */

import { hostname } from 'node:os';
import { isSharedDisk } from '../../cluster/definition.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { allVolumes } from '../../cluster/volume-queries.ts';
import { parseWitnessAddress } from '../../cluster/witness-address.ts';
import { hasCode } from '../../lib/error.ts';
import { isSameIdentity } from '../../lib/identity-spelling.ts';
import { HIDDEN } from '../../lib/secrets.ts';
import { sizeText } from '../../lib/size.ts';
import { listDisks } from '../../linux/disk/known-disks.ts';
import type { NodeDisks } from '../../operator/api/operator.ts';
import { type CommandContext, printResult, snapshotOf } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { renderTable } from '../render/table.ts';

type User = { readonly name: string; readonly identity: unknown };

const HEAD = ['IDENTITY', 'SIZE', 'PATHS', 'USED BY', 'SEEN BY'];

export async function diskList(context: CommandContext): Promise<ExitCode> {
  const { nodes, users } = await gather(context);
  const seen = nodes.flatMap(({ node, disks }) => disks.map((disk) => ({ node, ...disk })));
  const disks = [...Map.groupBy(seen, ({ identity }) => identity)]
    .map(([identity, all]) => ({
      identity,
      usedBy: usersOf(
        [identity, ...all.flatMap(({ otherIdentity }) => otherIdentity ?? [])],
        users,
      ),
      seenBy: all.map(({ identity: _, ...sighting }) => sighting),
    }))
    .sort((a, b) => b.seenBy.length - a.seenBy.length || a.identity.localeCompare(b.identity));
  const rows = disks.map(({ identity, usedBy, seenBy }) => [
    identity,
    oneOrEach(seenBy.map(({ bytes }) => sizeText(bytes))),
    oneOrEach(seenBy.map(({ paths }) => String(paths))),
    usedBy === null ? '?' : usedBy.join(', ') || '-',
    seenBy.map(({ node, devices }) => `${node} (${devices.join(' ')})`).join(', '),
  ]);
  const unanswered = nodes.flatMap(({ node, problem }) =>
    problem === null ? [] : { node, problem },
  );
  // An operator copies the identity, so no cell wraps.
  const table = renderTable({ ...context.terminal, wraps: false }, HEAD, rows);
  return printResult(context, { ok: true, data: { disks, unanswered } }, [
    ...(rows.length > 0 ? table : ['found no SCSI or NVMe disk with an identity']),
    ...unanswered.map(({ node, problem }) => `the disks of ${node} are unknown: ${problem}`),
  ]);
}

async function gather({
  client,
  progress,
}: CommandContext): Promise<{ nodes: readonly NodeDisks[]; users: readonly User[] | null }> {
  try {
    const { data: nodes } = await client.call('disks', {});
    const { data } = await snapshotOf({ client });
    return { nodes, users: usersIn(data.state) };
  } catch (error) {
    if (!hasCode(error, 'DAEMON_UNREACHABLE')) throw error;
    progress('no daemon answers, so these are only the disks of this machine');
    return { nodes: [{ node: hostname(), disks: await listDisks(), problem: null }], users: null };
  }
}

function usersIn(state: ClusterState): readonly User[] {
  const witness = parseWitnessAddress(state.witness ?? '');
  return [
    ...Object.values(state.groups).flatMap(({ definition: { group, resources }, pending }) =>
      [...resources, ...(pending?.definition.resources ?? [])]
        .filter(isSharedDisk)
        .map(({ parameters }) => ({ name: `group ${group}`, identity: parameters['identity'] })),
    ),
    ...allVolumes(state).map(({ definition: { volume, disk } }) => ({
      name: `volume ${volume}`,
      identity: disk.parameters['identity'],
    })),
    ...(witness?.kind === 'disk' ? [{ name: 'witness', identity: witness.disk }] : []),
  ];
}

/**
 * `disk` has the names of one disk.
 * Null: unknown. A disk must not look free while a user's identity is hidden, or is only a device.
 */
function usersOf(disk: readonly string[], users: readonly User[] | null): readonly string[] | null {
  if (users === null) return null;
  const names = users
    .filter(({ identity }) => disk.some((name) => isSameIdentity(name, String(identity))))
    .map(({ name }) => name);
  const isKnown = ({ identity }: User) =>
    typeof identity === 'string' && identity !== HIDDEN && !identity.startsWith('/');
  return names.length > 0 || users.every(isKnown) ? [...new Set(names)] : null;
}

/** If the nodes disagree, their values stand in the order of the nodes. */
function oneOrEach(values: readonly string[]): string {
  return (new Set(values).size === 1 ? values.slice(0, 1) : values).join(', ');
}
