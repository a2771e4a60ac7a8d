/**
 * `holdfast cluster recover` makes one survivor a cluster of its own, after the majority is lost for good. It works on
 * the data directory while the daemon is stopped. Without `--force` it only says what would be lost.
 * The files of an early release (`conversion/README.md`) go to `convert.ts`.
 */

import { join } from 'node:path';
import { hasPowerFence } from '../../cluster/power-duty.ts';
import { membersInOrder } from '../../cluster/queries.ts';
import { overridesOf } from '../../config/environment.ts';
import { loadConfig } from '../../config/load.ts';
import { readEarlyNode } from '../../conversion/index.ts';
import { recover as recoverStore, type Survey, survey } from '../../daemon/raft/io/recovery.ts';
import { HoldfastError } from '../../lib/error.ts';
import { operatorName } from '../../operator/api/client.ts';
import { votersOf } from '../../raft/configuration.ts';
import { votersText } from '../../raft/witness/voter.ts';
import { type CommandContext, printResult } from '../command.ts';
import { renderTrustSteps } from '../disks/mirror-verbs.ts';
import type { ExitCode } from '../exit-codes.ts';
import { renderTable } from '../render/table.ts';
import { type Lines, paint, type Terminal } from '../render/terminal.ts';
import { type ConvertOptions, convert } from './convert.ts';
import { planEpochJump, renderUnread } from './epoch-jump.ts';

export type RecoverOptions = ConvertOptions & {
  readonly config: string;
  readonly node?: string;
  readonly dataDirectory?: string;
};

/** @throws {HoldfastError} RECOVER_*, DATA_DIRECTORY_LOCKED while the daemon runs. */
export async function recover(context: CommandContext, options: RecoverOptions): Promise<ExitCode> {
  const { node: wanted, dataDirectory } = options;
  const overrides = overridesOf(process.env, { node: wanted, dataDirectory });
  const early = await readEarlyNode(options.config, overrides);
  if (early !== null) return await convert(context, early, options);
  const config = await loadConfig(options.config, overrides);
  // A conversion that is repeated must not give the other members up.
  if (options.from !== undefined)
    throw new HoldfastError('CONVERSION_NOT_NEEDED', { node: config.node });
  const { clusterId, node } = config;
  const store = { directory: join(config.dataDirectory, 'log'), clusterId, node };
  const { terminal } = context;
  const before = await survey(store);
  if (options.show === true)
    return printResult(context, { ok: true, ...facts(before) }, renderSurvey(terminal, before));
  const { epochJump, unread } = await planEpochJump(before.state, config);
  const warning = [...renderWarning(terminal, before), ...renderUnread(unread)];
  if (options.force !== true) {
    if (!context.json) context.print([...renderSurvey(terminal, before), '', ...warning]);
    throw new HoldfastError('RECOVER_NOT_FORCED', { ...facts(before), unread });
  }
  if (!context.json) context.print(warning);
  const after = await recoverStore(store, { epochJump, by: operatorName() });
  return printResult(
    context,
    { ok: true, ...facts(after), unread },
    renderDone(terminal, before, after),
  );
}

/** The output with `--json`. The best survivor has the greatest last term, then the greatest last index. */
function facts(found: Survey) {
  const { clusterId, node, term, lastIndex, lastTerm, commitIndex, configuration, state } = found;
  const groups = Object.values(state.groups).map(({ definition, owner, epoch, phase }) => {
    return { group: definition.group, owner, epoch, phase };
  });
  return {
    clusterId,
    node,
    term,
    lastTerm,
    lastIndex,
    commitIndex,
    configuration,
    members: memberNames(state),
    lastEpoch: state.lastEpoch,
    mode: state.mode,
    groups,
  };
}

function renderSurvey(terminal: Terminal, found: Survey): Lines {
  const { configuration, state } = found;
  const { node, clusterId, term, lastTerm, lastIndex, commitIndex } = found;
  const voters = votersOf(configuration);
  const groups = Object.values(state.groups).map(({ definition, phase, owner, epoch }) => [
    `  ${definition.group}`,
    phase,
    owner ?? 'none',
    String(epoch),
  ]);
  return [
    paint(terminal, 'bold', `what ${node} remembers of cluster ${clusterId}`),
    `  its log ends at term ${lastTerm}, index ${lastIndex}; its term is ${term}`,
    `  it knows that everything up to index ${commitIndex} was committed; later entries are uncertain`,
    `  members ${memberNames(state).join(', ')}; voters ${votersText(voters)}; last epoch ${state.lastEpoch}`,
    ...(groups.length === 0
      ? ['  no groups']
      : renderTable(terminal, ['  GROUP', 'PHASE', 'OWNER', 'EPOCH'], groups)),
    'of several survivors, recover the one whose log ends at the greatest term, then index: run',
    '`holdfast cluster recover --show` on each of them',
  ];
}

function renderWarning(terminal: Terminal, { node, state, lastIndex }: Survey): Lines {
  const lost = memberNames(state).filter((other) => other !== node);
  const names = lost.join(', ');
  const always = [
    '- The epochs jump beyond all keys on the disks, so this cluster takes the disks from any other.',
    '- The cluster will be under maintenance, and serves nothing until you set it online.',
  ];
  if (lost.length === 0)
    return [paint(terminal, 'alarm', `${node} IS THE ONLY MEMBER.`), ...always];
  return [
    paint(terminal, 'alarm', `RECOVERY GIVES UP ${names}.`),
    `- ${names} must be OFF FOR GOOD, unplugged or erased. If they are only unreachable,`,
    '  they go on serving, and there will be two clusters that do not know of each other.',
    `- What they committed and ${node} never received is lost: everything after index ${lastIndex}.`,
    `- ${names} are removed: each can come back only as a new node, with a new invitation.`,
    ...(Object.values(state.groups).some(({ definition }) => hasPowerFence(definition))
      ? [
          `- A \`power-fence\` will switch ${names} off. If a BMC has no power, or a machine has`,
          '  a new use, run `holdfast member confirm-off NODE` before you set the cluster online.',
        ]
      : []),
    ...always,
  ];
}

function renderDone(terminal: Terminal, before: Survey, after: Survey): Lines {
  const { node, term, lastIndex, state } = after;
  return [
    '',
    paint(terminal, 'bold', `${node} is a cluster of its own now`),
    `  term ${before.term} -> ${term}, index ${before.lastIndex} -> ${lastIndex}`,
    `  last epoch ${before.state.lastEpoch} -> ${state.lastEpoch}`,
    'next: start its daemon, and check `holdfast status`. If it is correct, run:',
    '  holdfast online --cluster',
    'then bring new nodes in: `holdfast invite` here, `holdfast join` there',
    ...renderTrustSteps(state),
  ];
}

function memberNames(state: Survey['state']): readonly string[] {
  return membersInOrder(state).map((member) => member.member.node);
}
