/**
 * Plans and makes the storage stack of a group on empty disks, for `holdfast disk prepare` and `holdfast mirror
 * create`. The agents of a takeover open each new layer, which also proves that the definition works. The caller keeps
 * other nodes from the disks.
 */
import { isDisk, isSharedDisk, type ResourceDefinition } from '../../cluster/definition.ts';
import { HoldfastError, isProblemCode } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { format, sizeOf } from '../../linux/disk/format.ts';
import { readSuperblock, withDashes } from '../../linux/disk/superblock.ts';
import type { ActionContext, ResourceAgent } from '../agent.ts';
import { misconfigured, parametersOf } from '../parameters.ts';
import { namesBelow } from './below.ts';
import { deviceAt, type Place, type StackOptions } from './devices.ts';
import { filesystemSchema } from './filesystem/manifest.ts';
import { LINUX, type StackHost } from './host.ts';
import { type Limit, mustHave, mustRun } from './layer.ts';
import { cryptsetup, LuksAgent } from './luks/agent.ts';
import { luksSchema } from './luks/manifest.ts';
import { PartitionAgent, readPartitions } from './partition/agent.ts';
import { partitionSchema } from './partition/manifest.ts';
import { VolumeGroupAgent } from './volume-group/agent.ts';

export type Step = {
  readonly resource: ResourceDefinition;
  /** The partitions of a disk or the volumes of a volume group, in the order in which they get their space. */
  readonly parts: readonly ResourceDefinition[];
  /** What the step makes, in words. */
  readonly makes: string;
};

const NEW_FILESYSTEM = 'ext4';
const STEP_TIMEOUT_MS: Millis = 300_000;
/** Each takeover waits for the key derivation. cryptsetup's default is two seconds and up to 1 GiB. */
const KEY_DERIVATION = ['--iter-time', '100', '--pbkdf-memory', '32768'];

/** The steps from the bottom up. A disk that carries nothing gets none. @throws HoldfastError RESOURCE_MISCONFIGURED */
export function planStack(resources: readonly ResourceDefinition[]): readonly Step[] {
  // A checked file lists each resource after those that it needs.
  return resources.flatMap((resource) => {
    const above = resources.filter((candidate) => namesBelow(candidate).includes(resource.name));
    if (namesBelow(resource).length === 0 && above.length === 0) return [];
    const parts = partsOf(resource, above);
    return [{ resource, parts, makes: asText(resource, parts) }];
  });
}

function partsOf(whole: ResourceDefinition, above: readonly ResourceDefinition[]) {
  const parts = above.filter(({ type }) => type === 'partition' || whole.type === 'volume-group');
  const unsized = parts.filter(({ parameters }) => parameters['size'] === undefined);
  if (unsized[1] !== undefined) {
    throw misconfigured(unsized[1], 'size', `missing; only one can take the rest of ${whole.name}`);
  }
  if (whole.type === 'volume-group' && parts.length === 0) {
    throw misconfigured(whole, 'vgname', 'no resource names a `volume` of it');
  }
  return [...parts.filter((part) => !unsized.includes(part)), ...unsized];
}

function asText(resource: ResourceDefinition, parts: readonly ResourceDefinition[]): string {
  const { volume, number, vgname, fstype = NEW_FILESYSTEM, identity } = resource.parameters;
  const below = `${volume === undefined ? '' : `volume ${volume} of `}${namesBelow(resource).join(' and ')}`;
  const sizeIn = ({ parameters }: ResourceDefinition) => parameters['size'] ?? 'the rest';
  if (isSharedDisk(resource))
    return `overwrite ${identity}${parts.length > 0 ? ' with a partition table (GPT)' : ''}`;
  if (isDisk(resource)) return parts.length > 0 ? 'a partition table (GPT)' : 'an empty device';
  switch (resource.type) {
    case 'partition':
      return `partition ${number} of ${below} (${sizeIn(resource)})`;
    case 'volume-group': {
      const volumes = parts.map((part) => `${part.parameters['volume']} (${sizeIn(part)})`);
      return `volume group ${vgname} on ${below}, with ${volumes.join(', ')}`;
    }
    default:
      return `${resource.type === 'luks' ? 'LUKS2' : fstype} on ${below}`;
  }
}

export class StackMaker {
  readonly #options: StackOptions;
  readonly #host: StackHost;
  readonly #context: ActionContext;
  readonly #agents: ReadonlyMap<string, ResourceAgent>;
  readonly #limit: Limit;

  constructor(options: StackOptions, context: ActionContext) {
    this.#options = options;
    this.#host = options.host ?? LINUX;
    this.#context = context;
    this.#agents = new Map(layerAgents(options));
    this.#limit = { signal: context.signal, timeoutMs: STEP_TIMEOUT_MS };
  }

  /** Finds missing programs, missing keys and names that are taken. Changes nothing. */
  async check(steps: readonly Step[]): Promise<void> {
    for (const { resource } of steps) {
      if (resource.type === 'filesystem')
        await mustHave(this.#host, `mkfs.${resource.parameters['fstype'] ?? NEW_FILESYSTEM}`);
      if (resource.type === 'partition') await mustHave(this.#host, 'sfdisk');
      await this.#act('preflight', resource);
    }
  }

  /** Returns the UUIDs of partitions and file systems, by resource. Closes every layer, also after a failure. */
  async make(steps: readonly Step[], begin: (step: Step) => void): Promise<Record<string, string>> {
    const uuids: Record<string, string> = {};
    try {
      for (const step of steps) {
        begin(step);
        const uuid = await this.#make(step);
        if (uuid !== undefined) uuids[step.resource.name] = uuid;
        await this.#act('start', step.resource);
      }
      return uuids;
    } finally {
      const signal = AbortSignal.timeout(STEP_TIMEOUT_MS);
      for (const { resource } of steps.toReversed()) await this.#act('stop', resource, signal);
    }
  }

  async #make({ resource, parts }: Step): Promise<string | undefined> {
    const at = (place: Place) => deviceAt(place, { ...this.#context, ...resource }, this.#options);
    if (isDisk(resource)) {
      await this.#makeDisk(await at({ disk: resource.name }), parts);
      return undefined;
    }
    switch (resource.type) {
      case 'partition': {
        const wanted = parametersOf(resource, partitionSchema);
        const table = await readPartitions(this.#host, await at(wanted), this.#limit);
        return table.find(({ number }) => number === wanted.number)?.uuid;
      }
      case 'volume-group': {
        const devices = await Promise.all(namesBelow(resource).map((disk) => at({ disk })));
        await this.#makeVolumeGroup(String(resource.parameters['vgname']), devices, parts);
        return undefined;
      }
      case 'luks': {
        const wanted = parametersOf(resource, luksSchema);
        const argv = ['luksFormat', '--batch-mode', '--type', 'luks2', ...KEY_DERIVATION];
        await cryptsetup(this.#host, [...argv, await at(wanted)], wanted, this.#limit);
        return undefined;
      }
      default: {
        const {
          fstype: type = NEW_FILESYSTEM,
          uuid,
          ...place
        } = parametersOf(resource, filesystemSchema);
        const device = await at(place);
        const bytes = await sizeOf(device);
        await format({ device, type, uuid, label: null, bytes }, this.#limit.signal);
        return withDashes((await readSuperblock(device)).uuid);
      }
    }
  }

  async #makeDisk(device: string, parts: Step['parts']): Promise<void> {
    await this.#run(['wipefs', '--all', device]);
    if (parts.length === 0) return;
    const lines = parts.map(({ parameters: { number, size = '+', uuid } }) => {
      return `part${number} : size=${size}${uuid === undefined ? '' : `, uuid=${uuid}`}\n`;
    });
    const argv = ['sfdisk', '--quiet', '--no-reread', '--no-tell-kernel', device];
    await this.#run(argv, `label: gpt\n${lines.join('')}`);
  }

  async #makeVolumeGroup(name: string, devices: readonly string[], parts: Step['parts']) {
    const lvm = (command: string, ...argv: readonly string[]) =>
      this.#run(['lvm', command, '--devices', devices.join(), '--yes', ...argv]);
    // A new partition may show an old label.
    await this.#run(['wipefs', '--all', ...devices]);
    await lvm('vgcreate', '--setautoactivation', 'n', name, ...devices);
    for (const { parameters } of parts) {
      const { volume, size } = parameters;
      const space = size === undefined ? ['--extents', '100%FREE'] : ['--size', String(size)];
      await lvm('lvcreate', '--activate', 'n', '--zero', 'n', ...space, `--name=${volume}`, name);
    }
  }

  async #run(argv: readonly string[], input = ''): Promise<void> {
    await mustRun(this.#host, 'PREPARE_FAILED', argv, { ...this.#limit, input });
  }

  async #act(
    verb: 'preflight' | 'start' | 'stop',
    resource: ResourceDefinition,
    signal = this.#limit.signal,
  ): Promise<void> {
    const agent = this.#agents.get(resource.type);
    if (agent === undefined) return;
    const { status, code, detail } = await agent[verb](resource, { ...this.#context, signal });
    if (status === 0) return;
    const known = code !== null && isProblemCode(code) ? code : 'PREPARE_FAILED';
    throw new HoldfastError(known, { resource: resource.name, detail });
  }
}

export function layerAgents(options: StackOptions): readonly [string, ResourceAgent][] {
  return [
    ['partition', new PartitionAgent(options)],
    ['volume-group', new VolumeGroupAgent(options)],
    ['luks', new LuksAgent(options)],
  ];
}
