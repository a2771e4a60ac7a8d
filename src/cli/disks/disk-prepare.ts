/**
 * `holdfast disk prepare` makes the partitions, volumes, encryption and file systems that a group's definition
 * describes. It prints its plan, and acts only with `--yes`. It reserves all disks before it writes to one.
 */
import { hostname } from 'node:os';
import {
  type GroupDefinition,
  isSharedDisk,
  type ResourceDefinition,
} from '../../cluster/definition.ts';
import { isMirror, isReplicated } from '../../cluster/mirror.ts';
import { resolveGroup } from '../../cluster/parameters.ts';
import { checkJoined } from '../../config/joined-files.ts';
import { readSource } from '../../config/source.ts';
import { openSubject, type Subject } from '../../fencing/verify/subject.ts';
import { assertDefined } from '../../lib/assert.ts';
import { monotonicClock as clock } from '../../linux/clock.ts';
import { namesBelow } from '../../resources/storage/below.ts';
import { planStack, StackMaker } from '../../resources/storage/prepare.ts';
import { type CommandContext, interruptible, printResult, usage } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { renderFaults } from '../render/faults.ts';
import { formattablePath, reserved } from './disk-upkeep.ts';

type PrepareOptions = { file: readonly string[]; node?: string; yes?: boolean; force?: boolean };

/** The agents run outside of any ownership here. */
export const UNOWNED = {
  nodeNumber: 0,
  clusterId: '',
  epoch: 0,
  lastEpoch: 0,
  reason: 'boot',
  previousOwner: null,
  predecessorFenced: false,
} as const;

/** @throws {HoldfastError} DISK_*, PREPARE_FAILED, FORMAT_FAILED, USAGE, and the codes of the agents */
export async function prepareDisks(
  context: CommandContext,
  name: string | undefined,
  { file: files, node = hostname(), yes = false, force = false }: PrepareOptions,
): Promise<ExitCode> {
  const { wanted, faults } = checkJoined(await Array.fromAsync(files, readSource), null);
  if (wanted === null) {
    printResult(context, { ok: false, faults }, renderFaults(context.terminal, faults));
    return EXIT.configuration;
  }
  const { group, resources } = resolveGroup(choose(wanted.groups, name), node);
  if (resources.some(isMirror))
    throw usage(
      `${group} has a mirror; apply the file, and then format it with \`holdfast mirror create ${group}\``,
    );
  if (resources.some(isReplicated) && !resources.some(isSharedDisk))
    throw usage(
      `${group} has no disk to format; apply the file, and then run \`holdfast mirror create ${group}\``,
    );
  const steps = planStack(resources);
  const plan = steps.map(({ resource, makes }) => `${resource.name}: ${makes}`);
  if (!context.json) context.print([`the plan for ${group}:`, ...plan.map((line) => `  ${line}`)]);
  return await interruptible(async (signal) => {
    const subjects: Subject[] = [];
    const paths = new Map<string, string>();
    try {
      for (const { resource } of steps.filter((step) => isSharedDisk(step.resource))) {
        // Never by `device`, which may lead to another disk.
        const device = String(resource.parameters['identity'] ?? resource.parameters['device']);
        const subject = await openSubject({ device, initiator: 'prepare' });
        subjects.push(subject);
        paths.set(resource.name, await formattablePath(subject, { device, force, signal }));
      }
      const deviceOf = async (disk: ResourceDefinition) =>
        assertDefined(paths.get(disk.name), 'a disk of the plan');
      const local = { ...UNOWNED, group, node, resources, signal };
      const maker = new StackMaker({ clock, deviceOf }, local);
      await maker.check(steps);
      if (!yes) {
        const lines = ['nothing was changed; add --yes to make it'];
        return printResult(context, { ok: true, group, plan, made: false }, lines);
      }
      const uuids = await allReserved(subjects, signal, () =>
        maker.make(steps, ({ resource }) => context.progress(`making ${resource.name}`)),
      );
      return printResult(context, { ok: true, group, plan, made: true, uuids }, [
        'done; with these parameters, Holdfast notices a wrong device:',
        ...Object.entries(uuids).map(([resource, uuid]) => `  ${resource}  uuid: ${uuid}`),
        `next: holdfast apply -f ${files.join(' -f ')}`,
      ]);
    } finally {
      await Promise.all(subjects.map((subject) => subject.release()));
    }
  });
}

function choose(groups: readonly GroupDefinition[], name: string | undefined): GroupDefinition {
  const stacked = groups.filter(({ resources }) => resources.some(isStacked));
  const [only, another] = stacked.filter(({ group }) => name === undefined || group === name);
  if (only !== undefined && another === undefined) return only;
  const names = stacked.map(({ group }) => group).join(', ');
  const detail = names ? `name one of these groups: ${names}` : 'the file puts nothing on a disk';
  throw usage(detail);
}

const isStacked = (resource: ResourceDefinition) => namesBelow(resource).length > 0;

function allReserved<T>(
  [first, ...rest]: readonly Subject[],
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  if (first === undefined) return work();
  return reserved(first.initiator, signal, () => first.lend(() => allReserved(rest, signal, work)));
}
