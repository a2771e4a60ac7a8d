/** What each call of the port does to a world, and when it does harm. */
import type { MemberEvent } from '../../../src/volume/member-run.ts';
import type { Generation } from '../../../src/volume/port.ts';
import {
  type Harm,
  type Kernel,
  type Machine,
  volumeIn,
  type World,
  withMachine,
} from './world.ts';

type Performed = { readonly world: World; readonly event: MemberEvent };

export const FAILURE = { code: 'DISK_FENCED', detail: '' };
const NEW_KERNEL = {
  started: 0,
  members: [],
  isRunning: false,
  recovered: 0,
  lease: 'unregistered',
} as const;

export function perform(world: World, machine: Machine, call: Machine['calls'][number]): Performed {
  const { kernel, key } = machine;
  const epoch = machine.run?.epoch ?? 0;
  const changed = (change: Partial<Kernel> | null): World =>
    withMachine(world, { ...machine, kernel: kernel && change && { ...kernel, ...change } });
  if (call.verb === 'suspend')
    return { world: changed({ lease: 'over' }), event: { kind: 'suspended' } };
  const event = {
    kind: 'done',
    verb: call.verb,
    failure: null,
    isStopped: !kernel?.isRunning,
  } as const;
  const done = (after: World, harm?: Harm | false): Performed => ({
    world: harm ? { ...after, harm } : after,
    event,
  });
  const failed = { world, event: { ...event, failure: FAILURE } };
  switch (call.verb) {
    case 'join':
      return done(
        withMachine(world, { ...machine, key: epoch, kernel: { ...NEW_KERNEL, epoch } }),
        kernel !== null && 'late-write',
      );
    case 'adopt':
      return kernel?.recovered && key === epoch ? done(world) : failed;
    case 'stop':
      return done(changed({ isRunning: false }));
    case 'fence':
    case 'defend': {
      if (key !== epoch) return failed;
      const isVictim = (one: number): boolean => isFormer(call.generation, one);
      const machines = world.machines.map((one) => (isVictim(one.key) ? { ...one, key: 0 } : one));
      const writers = world.writers.filter((one) => call.verb === 'defend' || !isVictim(one));
      return done(
        { ...world, machines, writers },
        volumeIn(world).members.some((one) => isVictim(one.epoch)) && 'member-fenced',
      );
    }
    case 'start': {
      if (kernel === null) return done(world);
      const { number, members } = call.generation;
      const withOwn = (epochs: readonly number[]) =>
        key === epoch ? [...new Set([...epochs, epoch])].sort() : epochs;
      const started = changed({
        started: number,
        members: members.map((one) => one.epoch),
        isRunning: true,
      });
      return done(
        { ...started, writers: withOwn(world.writers), journals: withOwn(world.journals) },
        harmOfStart(world, machine, call.generation),
      );
    }
    case 'unblock':
      return done(
        world,
        world.journals.some((one) => isFormer(call.generation, one)) && 'no-replay',
      );
    case 'unmount': {
      if (key !== epoch) return failed;
      const isOther = (one: number): boolean => one !== epoch;
      return done({
        ...changed(null),
        writers: world.writers.filter(isOther),
        journals: world.journals.filter(isOther),
      });
    }
    case 'clear':
      // A kernel that is believed to be fenced is told that it is alone, and grants itself every lock.
      return done(changed(null), call.isFenced && key === kernel?.epoch && 'late-write');
  }
}

function harmOfStart(
  { machines, writers, journals }: World,
  { kernel, key }: Machine,
  generation: Generation,
): Harm | false {
  const kernels = machines.flatMap((one) => one.kernel ?? []);
  const isGone = (epoch: number): boolean => isFormer(generation, epoch);
  const runsOn = (one: Kernel): boolean =>
    one.isRunning && one.started < generation.number && !isGone(one.epoch);
  if (kernel?.isRunning || kernels.some(runsOn)) return 'early-start';
  const isOvertaken = kernels.some(
    (one) => one.started > generation.number && !one.members.includes(key),
  );
  if (writers.some(isGone) || (key !== 0 && isOvertaken)) return 'late-write';
  if (kernels.some((one) => isGone(one.epoch) && one.recovered > 0 && one.lease !== 'over'))
    return 'stale-read';
  const isForgotten = (epoch: number): boolean =>
    isGone(epoch) &&
    journals.includes(epoch) &&
    generation.dead.every((one) => one.epoch !== epoch);
  return kernel?.members.some(isForgotten) === true && 'no-replay';
}

function isFormer({ members, newestEpoch }: Generation, epoch: number): boolean {
  return epoch > 0 && epoch <= newestEpoch && members.every((one) => one.epoch !== epoch);
}
