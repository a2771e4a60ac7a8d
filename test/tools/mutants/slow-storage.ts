/** A slow disk is not a lost one. Reference: src/fencing/README.md, "Slow or lost". */
import type { Mutant } from './mutant.ts';

const conversation = 'src/fencing/conversation.ts';
const queue = 'src/linux/disk/command-queue.ts';
const pause = 'test/resources/storage-pause.test.ts';
const queued = 'test/linux/disk/command-queue.test.ts';

export const SLOW_STORAGE: readonly Mutant[] = [
  {
    name: 'slow-disk-counts-as-lost',
    file: 'src/fencing/fence.ts',
    find: "verdict.kind === 'unreachable' && talk.isSlow",
    replace: 'false',
    breaks: 'Only paths that have failed for certain end an ownership at once.',
    caughtBy: { file: pause, test: 'loses the answer to each change' },
  },
  {
    name: 'path-given-up-in-a-pause',
    file: conversation,
    find: 'await firstAnswer(others.map(ask))',
    replace: "answered.add('none');\n      void firstAnswer(others.map(ask))",
    breaks: 'A path is slow only beside another one that answers.',
    caughtBy: { file: pause, test: 'takes three seconds' },
  },
  {
    name: 'takeover-drops-an-interrupted-path',
    file: 'src/fencing/fence.ts',
    find: "reply.kind === 'timeout' && paths.length > 1",
    replace: 'paths.length < 0',
    breaks: 'A takeover that meets a pause registers every path.',
    caughtBy: { file: pause, test: 'meets the pause at register' },
  },
  {
    name: 'start-without-time-for-a-pause',
    file: 'src/resources/pause-allowance.ts',
    find: 'startTimeoutMs + STORAGE_PAUSE_MS',
    replace: 'startTimeoutMs',
    breaks: 'A takeover outlasts a pause of the storage.',
    caughtBy: { file: pause, test: 'a preparation waits' },
  },
  {
    name: 'stop-times-out-in-a-pause',
    file: 'src/daemon/adapters/watcher.ts',
    find: 'note(definition.name, isStalled)',
    replace: 'note(definition.name, false)',
    breaks: 'A start or stop that waits for stalled storage is not late.',
    caughtBy: { file: 'test/daemon/slow-application.test.ts', test: 'does not turn a stop' },
  },
  {
    name: 'stall-holds-a-timeout-for-ever',
    file: 'src/daemon/adapters/storage-clock.ts',
    find: 'this.#sinceMs, STORAGE_PAUSE_MS)',
    replace: 'this.#sinceMs, 1_000 * STORAGE_PAUSE_MS)',
    breaks: 'P6: a stop ends although its storage never returns.',
    caughtBy: { file: 'test/daemon/adapters/storage-clock.test.ts', test: 'a stall without end' },
  },
  {
    name: 'busy-disk-has-no-cache',
    file: 'src/linux/disk/write-cache.ts',
    find: 'result.sense?.key === ILLEGAL_REQUEST',
    replace: 'result.sense?.key !== ILLEGAL_REQUEST + 1',
    breaks: 'P3: only the word of the disk rules a hidden cache out.',
    caughtBy: { file: 'test/linux/disk/write-cache.test.ts', test: 'is repeated after BUSY' },
  },
  {
    name: 'slow-disk-opened-anew',
    file: 'src/resources/types/disk/agent.ts',
    find: "if (!hasCode(error, 'DISK_SLOW')) this.#drop",
    replace: 'this.#drop',
    breaks: 'Commands to a slow disk do not pile up.',
    caughtBy: { file: pause, test: 'a preparation waits' },
  },
  {
    name: 'abandoned-change-overtaken',
    file: queue,
    find: 'isRead && signal.aborted',
    replace: 'signal.aborted',
    breaks: 'P2: a command that was given up may still execute, so no later one overtakes it.',
    caughtBy: { file: queued, test: 'no command overtakes a change' },
  },
  {
    name: 'second-attempt-trusts-its-aborts',
    file: 'src/fencing/fence.ts',
    find: 'options.predecessorFenced && isFirst',
    replace: 'options.predecessorFenced',
    breaks: 'P2: an attempt that follows an interrupted one resets the disk.',
    caughtBy: { file: 'test/fencing/fence.test.ts', test: 'tried again resets' },
  },
  {
    name: 'pause-of-the-array-expels',
    file: 'src/volume/plan.ts',
    find: ' && members.some(reachesDisk)',
    replace: '',
    breaks: 'A slow member is expelled only while another member reaches the disk.',
    caughtBy: { file: 'test/volume/plan.test.ts', test: 'whose disk is slow' },
  },
  {
    name: 'slow-witness-never-awaited',
    file: 'src/daemon/adapters/witness-caller.ts',
    find: 'if (!mayWait()) break;',
    replace: 'break;',
    breaks: 'A disk witness gets time while the servers hear each other.',
    caughtBy: { file: 'test/tools/simulation/witness.test.ts', test: 'commands take seconds' },
  },
];
