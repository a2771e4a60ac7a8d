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
      const isVictim = (otherEpoch: number): boolean => isFormer(call.generation, otherEpoch);
      const machines = world.machines.map((registrant) =>
        isVictim(registrant.key) ? { ...registrant, key: 0 } : registrant,
      );
      const writers = world.writers.filter((writer) => call.verb === 'defend' || !isVictim(writer));
      return done(
        { ...world, machines, writers },
        volumeIn(world).members.some((member) => isVictim(member.epoch)) && 'member-fenced',
      );
    }
    case 'start': {
      if (kernel === null) return done(world);
      const { number, members } = call.generation;
      const withOwn = (epochs: readonly number[]) =>
        key === epoch ? [...new Set([...epochs, epoch])].sort() : epochs;
      const started = changed({
        started: number,
        members: members.map((member) => member.epoch),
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
        world.journals.some((journal) => isFormer(call.generation, journal)) && 'no-replay',
      );
    case 'unmount': {
      if (key !== epoch) return failed;
      const isOther = (otherEpoch: number): boolean => otherEpoch !== epoch;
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
  const kernels = machines.flatMap((machine) => machine.kernel ?? []);
  const isGone = (epoch: number): boolean => isFormer(generation, epoch);
  const runsOn = (givenKernel: Kernel): boolean =>
    givenKernel.isRunning && givenKernel.started < generation.number && !isGone(givenKernel.epoch);
  if (kernel?.isRunning || kernels.some(runsOn)) return 'early-start';
  const isOvertaken = kernels.some(
    (candidate) => candidate.started > generation.number && !candidate.members.includes(key),
  );
  if (writers.some(isGone) || (key !== 0 && isOvertaken)) return 'late-write';
  if (kernels.some((other) => isGone(other.epoch) && other.recovered > 0 && other.lease !== 'over'))
    return 'stale-read';
  const isForgotten = (epoch: number): boolean =>
    isGone(epoch) &&
    journals.includes(epoch) &&
    generation.dead.every((peer) => peer.epoch !== epoch);
  return kernel?.members.some(isForgotten) === true && 'no-replay';
}

function isFormer({ members, newestEpoch }: Generation, epoch: number): boolean {
  return epoch > 0 && epoch <= newestEpoch && members.every((member) => member.epoch !== epoch);
}
