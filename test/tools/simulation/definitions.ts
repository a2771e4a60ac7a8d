/** The volumes and groups of a simulated cluster. A group has a disk, legs or a volume, an address and a ledger. */
import type {
  GroupDefinition,
  Parameter,
  ResourceDefinition,
  VolumeDefinition,
} from '../../../src/cluster/definition.ts';
import { DEFAULT_POLICY } from '../../../src/cluster/policy.ts';
import { MANIFESTS } from '../../../src/resources/manifests.ts';
import { VOLUME_DISK } from '../../../src/resources/storage/disk/manifest.ts';
import { LEG_NODES, MIRROR_RESOURCE } from './mirror/legs.ts';
import { legDeviceOf } from './mirror/mirror.ts';
import type { DiskSetting, GroupSetting, VolumeSetting } from './script.ts';

type Parameters = Readonly<Record<string, Parameter>>;

/** So short that stalled owners lose their groups in the midst of other faults. */
const DISK_TIMEOUT_MS = 1_000;

function resource(
  name: string,
  type: string,
  needs: readonly string[],
  parameters: Parameters = {},
): ResourceDefinition {
  return {
    name,
    type,
    needs,
    parameters,
    startTimeoutMs: 3_000,
    stopTimeoutMs: 2_000,
    monitorIntervalMs: 500,
    monitorTimeoutMs: 1_000,
  };
}

function diskOf({ name, paths, target }: DiskSetting): ResourceDefinition {
  return resource('lun', 'disk', [], {
    device: `emulated:/san#${name}`,
    identity: `naa.${name}`,
    'reservation-type': paths.length > 1 ? 5 : 1,
    'volatile-reservations': target.aptpl === false,
  });
}

function mirrorOf({ name }: DiskSetting): ResourceDefinition {
  const legs = LEG_NODES.map((node) => `${node}=${legDeviceOf(name)}`);
  return resource(MIRROR_RESOURCE, 'mirror', [], { legs });
}

function storageOf(setting: GroupSetting): readonly ResourceDefinition[] {
  const { name, volume } = setting;
  const directory = `/srv/${name}`;
  if (volume !== undefined) return [resource('data', 'volume', [], { volume })];
  if (setting.replicated)
    return [resource(MIRROR_RESOURCE, 'replicated', [], { directory, nodes: [...LEG_NODES] })];
  const disk = setting.mirror ? mirrorOf(setting) : diskOf(setting);
  return [disk, resource('data', 'filesystem', [disk.name], { directory })];
}

export function volumeOf(setting: VolumeSetting, defaults = false): VolumeDefinition {
  const { name: volume, nodes, onExpulsion } = setting;
  const filesystem = { type: 'gfs2', directory: `/srv/${volume}`, options: [] } as const;
  const disk = { ...diskOf(setting), ...(defaults && VOLUME_DISK.timeouts) };
  return { volume, disk, filesystem, nodes, interconnect: 'ic1', onExpulsion };
}

export function powerFenceOf(group: string, nodes: readonly string[]): ResourceDefinition {
  const times = { delayMs: 100, retries: 1, retryDelayMs: 100, timeoutMs: 200 };
  const device = { program: 'fence_simulated', level: 1, verify: true, ...times };
  const devices = nodes.map((node) =>
    JSON.stringify({ node, options: { group, plug: node }, ...device }),
  );
  return resource('power', 'power-fence', [], { devices });
}

type Surroundings = Record<'preferred' | 'nodes', readonly string[]> & {
  readonly address: string;
  /** See `Setting`. */
  readonly defaults?: boolean;
};

export function groupOf(
  setting: GroupSetting,
  { preferred, nodes, address, defaults }: Surroundings,
): GroupDefinition {
  const { name, policy = DEFAULT_POLICY } = setting;
  const power = setting.powerFence ? [powerFenceOf(name, nodes)] : [];
  const storage = storageOf(setting);
  const below = setting.replicated ? MIRROR_RESOURCE : 'data';
  const needs = [below, 'ip', ...power.map((resource) => resource.name)];
  const data = setting.replicated && { directory: `/srv/${name}/data` };
  return {
    group: name,
    preferred,
    policy: { ...policy, ...(!defaults && { diskTimeoutMs: DISK_TIMEOUT_MS }) },
    resources: [
      ...storage,
      resource('ip', 'floating-ip', [], { address }),
      resource('app', setting.service ? 'postgresql' : 'application', needs, data),
      ...power,
    ].map((resource) => ({
      ...resource,
      ...(defaults && MANIFESTS.get(resource.type)?.timeouts),
    })),
  };
}
