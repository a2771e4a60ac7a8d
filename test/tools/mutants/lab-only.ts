/** Edits of code that only a real kernel runs. `npm run lab -- volume --sabotage fence` uses `no-volume-fence`. */
import type { Mutant } from './mutant.ts';

const file = 'test/tools/lab/volume.release.test.ts';
const onDebian13 = 'test/tools/lab/volume-debian-13.release.test.ts';

export const LAB_ONLY: readonly Mutant[] = [
  ...['fence', 'defend'].map((call) => ({
    name: 'no-volume-fence',
    file: 'src/volume/gfs2/kernel-volumes.ts',
    find: `await this.#disk(mount).${call}(viewOf(mount, generation), signal)`,
    replace: '({ status: 0 } as Outcome)',
    breaks: 'the disk refuses a member before its locks go to others',
    caughtBy: { file, test: 'without the fence, an isolated member destroys acknowledged lines' },
  })),
  {
    name: 'no-volume-suspend',
    file: 'src/linux/disk/gfs2-suspend.ts',
    find: 'if (stands || !gfs2.isInService) return;',
    replace: 'if (gfs2) return;',
    breaks: 'a member without a lease reads nothing',
    caughtBy: { file, test: 'without the suspension, an isolated member reads stale data' },
  },
  {
    name: 'no-volume-keep',
    file: 'src/volume/gfs2/abandon.ts',
    find: 'const mustKeep = crashesAtWithdrawal(release());',
    replace: 'const mustKeep = false;',
    breaks: 'the daemon lets no withdrawal end on Linux 6.12',
    caughtBy: { file: onDebian13, test: 'Linux 6.12 crashes with the sabotage keep' },
  },
  {
    name: 'no-volume-udev-mask',
    file: 'src/volume/gfs2/preflight.ts',
    find: 'existsSync(UDEV_MASK)',
    replace: 'true',
    breaks: 'udev lets no withdrawal end on Linux 6.12',
    caughtBy: { file: onDebian13, test: 'Linux 6.12 crashes with the sabotage udev-mask' },
  },
  {
    name: 'no-file-comparison',
    file: 'src/resources/local-files/difference.ts',
    find: 'if (own?.point === theirs?.point) return [];',
    replace: 'if (reference) return [];',
    breaks: 'no planned move goes to a node whose files differ',
    caughtBy: { file: 'test/tools/lab/cases/cases.long.test.ts', test: 'control-planned-moves' },
  },
  {
    name: 'no-named-starts',
    file: 'src/owner/run-report.ts',
    find: '    phase,\n    resource,',
    replace: '    phase,',
    breaks: 'the record of an outage has the time of each resource by name',
    caughtBy: { file: 'test/tools/lab/cases/cases.long.test.ts', test: 'control-outage-parts' },
  },
  {
    name: 'no-suspicions',
    file: 'src/daemon/owner/suspicion.ts',
    find: 'node.replica.state.level < RECORD_LEVEL',
    replace: 'RECORD_LEVEL > 0',
    breaks: 'unknown time is never counted as served',
    caughtBy: {
      file: 'test/tools/lab/cases/cases.long.test.ts',
      test: 'control-outage-suspicions',
    },
  },
  {
    name: 'no-tickle',
    file: 'src/linux/network/kernel-clients.ts',
    find: 'if (own.length === 0) return;',
    replace: 'if (own.length >= 0) return;',
    breaks: 'the next owner resets the connections of a dead one',
    caughtBy: { file: 'test/tools/lab/cases/cases.long.test.ts', test: 'control-hung-clients' },
  },
  {
    name: 'no-hold',
    file: 'src/daemon/clients/hold-rule.ts',
    find: 'holdMsOf(resource) > 0',
    replace: 'holdMsOf(resource) < 0',
    breaks: 'a client that connects during a takeover is not refused',
    caughtBy: { file: 'test/tools/lab/cases/cases.long.test.ts', test: 'control-early-clients' },
  },
  ...[
    { file: 'src/daemon/detector/pulse-owner.ts', find: "[{ kind: 'alone' }]", replace: '[]' },
    // These two defences would hide the harm: the next owner hears the old one, and the old one meets the fence.
    {
      file: 'src/daemon/owner/io/address-probe.ts',
      find: '.includes(true)',
      replace: '.length < 0',
    },
    {
      file: 'src/owner/group-run.ts',
      find: 'const isBearable =',
      replace: "if (code !== '') return;\n    const isBearable =",
    },
  ].map((edit) => ({
    name: 'no-self-silencing',
    ...edit,
    breaks: 'an owner that has lost its majority falls silent at once',
    caughtBy: { file: 'test/tools/lab/cases/cases.long.test.ts', test: 'control-one-speaker' },
  })),
  ...[
    {
      rule: 'hold',
      file: 'src/mirror/kernel/tables.ts',
      find: "'1 handle_errors'",
      replace: "'0'",
      breaks: 'the kernel holds a write that one leg has failed',
    },
    {
      rule: 'commit',
      file: 'src/mirror/next-task.ts',
      find: "stack.table === 'paired' && mayWriteAlone(situation)",
      replace: "stack.table === 'paired'",
      breaks: 'a leg is stale in the log before a write is acknowledged without it',
    },
    {
      rule: 'flush',
      file: 'src/linux/disk/nbd.ts',
      find: 'uint64(FLUSH_ONLY)',
      replace: 'uint64(1)',
      breaks: 'each flush reaches both legs',
    },
    {
      rule: 'fence',
      file: 'src/mirror/kernel/kernel-mirror.ts',
      find: 'return this.#export.fence();',
      replace: "this.#export.look = () => 'none'; return Promise.resolve();",
      breaks: 'a new owner ends its export before it takes the mirror',
    },
    // This second guard would stop the takeover, because the export still has the disk open.
    {
      rule: 'fence',
      file: 'src/mirror/kernel/kernel-mirror.ts',
      find: 'readonly tryWrite = tryWrite;',
      replace: 'readonly tryWrite: typeof tryWrite = async () => {};',
      breaks: 'a new owner opens its disk exclusively before it takes the mirror',
    },
  ].map(({ rule, ...edit }) => ({
    name: `no-mirror-${rule}`,
    ...edit,
    caughtBy: {
      file: 'test/tools/lab/cases/cases.release.test.ts',
      test: `control-mirror-${rule}`,
    },
  })),
];
