/** A group on an NVMe disk. Reference: src/fencing/devices/nvme/README.md. */
import type { Mutant } from './mutant.ts';

const file = 'test/fencing/devices/nvme/group.test.ts';

export const NVME: readonly Mutant[] = [
  {
    name: 'crashed-owner-replaces-its-key',
    file: 'src/fencing/fence.ts',
    find: 'const { abort, reset, aptpl } = capabilities;',
    replace: 'const { abort, reset, aptpl } = { ...capabilities, reset: true };',
    breaks: 'A crashed owner leaves its key for another node to abort.',
    caughtBy: { file, test: 'another node gets the disk' },
  },
  {
    name: 'nvme-defaults-to-type-5',
    file: 'src/resources/types/disk/parameters.ts',
    find: 'type ?? 1',
    replace: 'type ?? 5',
    breaks: 'On NVMe, a key alone gives no right to write.',
    caughtBy: { file, test: 'keeps a surviving key from writing' },
  },
  {
    name: 'nvme-accepts-type-5',
    file: 'src/resources/types/disk/parameters.ts',
    find: '!registrantsWrite(type)',
    replace: '!registrantsWrite(1)',
    breaks: 'A group refuses types 5 and 6 on NVMe.',
    caughtBy: { file, test: '5 is refused' },
  },
  {
    name: 'late-writes-accepted-for-a-running-owner',
    file: 'src/cluster/disk-past.ts',
    find: 'epoch === group.epoch && ',
    replace: '',
    breaks: 'The operator vouches only for epochs that have ended.',
    caughtBy: { file, test: 'covers neither' },
  },
  {
    name: 'late-writes-accepted-for-a-later-crash',
    file: 'src/cluster/disk-past.ts',
    find: 'epoch <= throughEpoch',
    replace: 'throughEpoch > 0',
    breaks: 'A delayed order covers no newer epoch.',
    caughtBy: { file, test: 'covers neither' },
  },
  {
    name: 'ignored-preempt-counts-as-abort',
    file: 'src/fencing/protocol/takeover.ts',
    find: ' || facts.mayBeIgnored',
    replace: '',
    breaks: 'A preempt of the holder proves no abort.',
    caughtBy: { file: 'test/fencing/devices/nvme/nvme.test.ts', test: 'an ignored preempt' },
  },
];
