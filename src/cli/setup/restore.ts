/**
 * `holdfast cluster restore` makes this machine the first node of a lost cluster, from a backup. The other machines
 * then join. It only reads the shared disks. `cluster/restored.ts` says why the old nodes can do no harm to them.
 */

import { lookup, membersInOrder } from '../../cluster/queries.ts';
import { restoredState } from '../../cluster/restored.ts';
import { parseWitnessAddress } from '../../cluster/witness-address.ts';
import {
  checkedConfig,
  restoredFileText,
  savedConfig,
  writeConfig,
} from '../../config/new-file.ts';
import { createLog } from '../../daemon/raft/io/recovery.ts';
import { HoldfastError } from '../../lib/error.ts';
import { operatorName } from '../../operator/api/client.ts';
import { type CommandContext, printResult } from '../command.ts';
import { renderTrustSteps } from '../disks/mirror-verbs.ts';
import type { Lines } from '../render/terminal.ts';
import { addressesOf } from './answers.ts';
import { type Backup, readBackup } from './backup.ts';
import { planEpochJump, renderUnread } from './epoch-jump.ts';
import { begin, nextSteps } from './init.ts';
import type { JoinOptions } from './join.ts';
import { placeOf, prepare } from './new-node.ts';
import { findRunning } from './running-node.ts';

type RestoreOptions = JoinOptions & { readonly force?: boolean };

/** @throws {HoldfastError} BACKUP_UNREADABLE, RESTORE_*, UNKNOWN_NODE, and what `init` throws */
export async function restore(context: CommandContext, file: string, options: RestoreOptions) {
  const saved = await readBackup(file);
  const { node = saved.node, start = false } = options;
  const members = membersInOrder(saved.state);
  const old = lookup(saved.state.members, node)?.member;
  if (old === undefined) {
    throw new HoldfastError('UNKNOWN_NODE', { node, members: Object.keys(saved.state.members) });
  }
  const before = savedConfig(file, saved.config, saved.node);
  if (before.clusterId !== saved.state.clusterId) {
    const detail = `it holds the state of ${saved.state.clusterId}, but the configuration of ${before.clusterId}`;
    throw new HoldfastError('BACKUP_UNREADABLE', { file, detail });
  }
  const place = await placeOf(options, context.socket ?? null);
  const running = await findRunning(members.map(({ member }) => member));
  if (running !== null) throw new HoldfastError('RESTORE_NODE_RUNS', running);
  const usual = Object.entries(old.addresses).map((pair) => pair.join('='));
  const addresses = await addressesOf(options.address ?? usual);
  const { epochJump, unread } = await planEpochJump(saved.state, { ...before, node });
  if (!context.json) context.print(renderPlan(saved, node, unread));
  if (options.force !== true) throw new HoldfastError('RESTORE_NOT_FORCED');

  const { peerId } = await prepare(place, addresses);
  if (members.some(({ member }) => member.peerId === peerId)) {
    throw new HoldfastError('DATA_DIRECTORY_USED', { directory: place.dataDirectory });
  }
  const founder = { ...old, peerId, addresses };
  const by = `${operatorName()}, from the backup of ${saved.takenAt}`;
  const { state, outcome } = restoredState(saved.state, { founder, epochJump, by });
  if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
  const text = restoredFileText(saved.config, {
    ...before,
    ...place,
    timeouts: state.timing?.wanted ?? before.timeouts,
    node,
    interconnects: Object.keys(old.addresses),
    members: [founder],
  });
  // The log comes first. With a configuration alone, the daemon would create an empty cluster.
  await createLog(checkedConfig(place.path, text), state);
  await writeConfig(place.path, text);

  const invited = members.flatMap(({ member, role }) =>
    member.node === node || role === 'leaving' ? [] : { ...member, role },
  );
  const joins = start ? await begin(context, invited) : null;
  const { clusterId, lastEpoch } = state;
  const result = { ok: true, clusterId, node, config: place.path, lastEpoch, unread };
  return printResult(context, { ...result, joins: joins ?? [] }, [
    `Cluster ${clusterId} is restored. Its epochs continue after ${lastEpoch}.`,
    `${place.path} has the settings of ${saved.node}. \`join\` copies only the timeouts.`,
    ...nextSteps(place.path, joins),
    '',
    'Last, check `holdfast status`, and start the groups:',
    '  holdfast online --cluster',
    ...renderTrustSteps(state),
  ]);
}

function renderPlan({ takenAt, state }: Backup, node: string, unread: readonly string[]): Lines {
  const limited = membersInOrder(state).filter(
    (member) => member.capacity && member.member.node !== node,
  );
  return [
    `Backup of cluster ${state.clusterId}, taken at ${takenAt}. This machine becomes ${node}.`,
    `  members: ${Object.keys(state.members).join(', ')}`,
    `  groups: ${Object.keys(state.groups).join(', ') || 'none'}`,
    ...(state.volumes ? [`  volumes: ${Object.keys(state.volumes).join(', ') || 'none'}`] : []),
    '- All old nodes must be OFF FOR GOOD, or erased. The disks will refuse them,',
    '  but an old majority would serve the groups without a disk a second time.',
    '  A `power-fence` does not switch them off. Restore on one machine only.',
    '- A machine with the initiator name of an old one gets no disk. Give it a new',
    '  name. If the old one can never run again, `holdfast member inherit NODE` also helps.',
    '- Single resources that were under maintenance are watched again.',
    '- Changes after the backup are lost. If a node survives, use `holdfast cluster recover`.',
    ...renderUnread(unread),
    ...renderWitness(state),
    ...limited.map(({ member, capacity }) => {
      return `- Apply again when ${member.node} has joined: capacity: {${member.node}: ${JSON.stringify(capacity)}}`;
    }),
    '',
  ];
}

function renderWitness({ clusterId, witness }: Backup['state']): Lines {
  if (!witness || parseWitnessAddress(witness)?.kind !== 'network') return [];
  return [
    `- The witness knows only the old keys. After the restore, delete ${clusterId}.json there.`,
    `  Then run \`holdfast witness use ${witness}\`.`,
  ];
}
