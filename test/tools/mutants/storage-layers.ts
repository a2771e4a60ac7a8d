/** The rules of partitions, LVM and LUKS, from `src/resources/stack/README.md`. */
import type { Mutant } from './mutant.ts';

const group = 'test/resources/stack/volume-group.test.ts';
const partition = 'test/resources/stack/partition.test.ts';
const luks = 'test/resources/stack/luks.test.ts';
const prepare = 'test/resources/stack/prepare.test.ts';

export const STORAGE_LAYERS: readonly Mutant[] = [
  {
    name: 'start-revives-an-old-map',
    file: 'src/resources/stack/layer.ts',
    find: 'allowPause(action) };\n    await this.#refuseOldMaps(action);',
    replace: 'allowPause(action) };',
    breaks: 'An old map never writes with new rights.',
    caughtBy: { file: group, test: 'refuse a map on a device that a new login' },
  },
  {
    name: 'stop-believes-the-command',
    file: 'src/resources/stack/layer.ts',
    find: 'if (left.length === 0) return OK;',
    replace: "if (left.length === 0 || refusal === '') return OK;",
    breaks: 'An orderly stop succeeds only when the maps are gone.',
    caughtBy: { file: group, test: 'believes the kernel' },
  },
  {
    name: 'kill-takes-a-local-volume-group',
    file: 'src/linux/disk/maps.ts',
    find: 'below.length === 0 || below.some',
    replace: 'below.length >= 0 || below.some',
    breaks: 'A layer never removes a local volume group that has the same name.',
    caughtBy: { file: group, test: 'spares a local volume group' },
  },
  {
    name: 'multipath-alias-is-a-volume',
    file: 'src/linux/disk/maps.ts',
    find: ' && !MULTIPATH_UUID.test(host.uuidOf(device))',
    replace: '',
    breaks: 'A layer never takes a multipath map for its own.',
    caughtBy: { file: group, test: 'a multipath map with the alias' },
  },
  {
    name: 'lvm-sees-every-disk',
    file: 'src/resources/types/volume-group/agent.ts',
    find: "'--devices', devices.join(), ",
    replace: '',
    breaks: 'LVM cannot use a disk that is not fenced.',
    caughtBy: { file: group, test: 'shows LVM only the disks' },
  },
  {
    name: 'partition-of-another-uuid',
    file: 'src/resources/types/partition/agent.ts',
    find: 'found.uuid === uuid.toLowerCase()',
    replace: "found.uuid !== ''",
    breaks: 'A partition with another UUID is not mapped.',
    caughtBy: { file: partition, test: 'another UUID' },
  },
  {
    name: 'timeout-reports-the-key-command',
    file: 'src/resources/types/luks/agent.ts',
    find: 'new HoldfastError(error.code, { command })',
    replace: 'new HoldfastError(error.code, error.context)',
    breaks: 'No message holds the arguments of a key command.',
    caughtBy: { file: luks, test: 'COMMAND_TIMED_OUT' },
  },
  {
    name: 'new-volume-group-activates-at-boot',
    file: 'src/resources/stack/prepare.ts',
    find: "'--setautoactivation', 'n', ",
    replace: '',
    breaks: 'Only the owner activates a volume group.',
    caughtBy: { file: prepare, test: 'does not activate itself at a boot' },
  },
];
