/**
 * Visits every history of the members of a volume on one disk, breadth first. The real protocols decide, and
 * `EmulatedTarget` answers.
 *
 * The log commits the next generation at any moment, so every node may act on an outdated one. A dead member may go on
 * forever, or end between two commands. A mount has a write in flight whenever the disk accepts one. Such a write
 * stays until a reset ends it. Unit attentions only repeat a command, so they are skipped.
 */

import { DEFAULT_TARGET } from '../../../src/demo/disk/commands.ts';
import { conflicts } from '../../../src/demo/disk/reservations.ts';
import { EmulatedTarget } from '../../../src/demo/disk/target.ts';
import { execute } from '../../../src/demo/disk/verbs.ts';
import type { PrCommand, PrReply } from '../../../src/fencing/fence-device.ts';
import { packKey } from '../../../src/fencing/protocol/key.ts';
import type { ProtocolStep } from '../../../src/fencing/protocol/protocol-step.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Protocol } from '../exploration/protocol.ts';
import type { CallerRule, Harm, Scope } from './scopes.ts';

type Task = 'join' | 'fence' | 'defend' | 'admit' | 'take';
type State = { kind: string; paths?: readonly string[]; verdict?: { kind: string } };

type Run = {
  readonly task: Task;
  readonly generation: number;
  /** The disk was in a state that forbids success when the run began. */
  readonly mustFail: boolean;
  readonly step: ProtocolStep<State>;
};

/** One epoch on its machine. */
type Life = {
  readonly epoch: number;
  phase: 'new' | 'joined' | 'mounted' | 'gone';
  paths: readonly string[];
  run: Run | null;
  /** The tasks that it has begun, where it gets one attempt. */
  tried: readonly Task[];
};

type World = {
  readonly disk: EmulatedTarget;
  readonly lives: readonly Life[];
  generation: number;
  /** The last generation whose fence the log has accepted. */
  started: number;
  wasJoined: boolean;
  faulted: boolean;
  /** An abandoned command. It executes before the next one on its path, or never. */
  stray: PrCommand | null;
  readonly harms: Harm[];
};

type Move = readonly [label: string, change: (world: World) => void];
type Trail = { readonly label: string; readonly before: Trail } | null;

/** Epoch and machine of the outsider. */
const OUTSIDER = 9;
const text = (value: unknown) =>
  JSON.stringify(value, (_, inner) => (typeof inner === 'bigint' ? inner.toString(16) : inner));

export class Explorer {
  readonly #scope: Scope;
  readonly #protocol: Protocol;
  readonly #without: CallerRule | null;
  readonly #numbers = new Map<string, number>();
  readonly #known = new WeakMap<object, number>();

  constructor(scope: Scope, protocol: Protocol, without: CallerRule | null = null) {
    this.#scope = scope;
    this.#protocol = protocol;
    this.#without = without;
  }

  /** `story` is the shortest history of a harm, or null. `ends` counts the states in which the last generation runs. */
  run(only?: Harm): { states: number; ends: number; story: string[] | null } {
    const seen = new Set<string>();
    let ends = 0;
    for (let level: [World, Trail][] = [[this.#first(), null]]; level.length > 0;) {
      const steps = level.flatMap(([world, before]) =>
        [...this.#moves(world)].map(([label, change]) => ({ world, change, label, before })),
      );
      level = [];
      for (const { world, change, ...trail } of steps) {
        const next = this.#after(world, change);
        const harm = next.harms.find((candidate) => candidate === (only ?? candidate));
        if (harm !== undefined) return { states: seen.size, ends, story: [...told(trail), harm] };
        if (seen.size === seen.add(this.#name(next)).size) continue;
        ends += Number(next.started === this.#scope.generations.length - 1);
        level.push([next, trail]);
      }
    }
    return { states: seen.size, ends, story: null };
  }

  #first(): World {
    const { machines, outsider } = this.#scope;
    const disk = new EmulatedTarget({ ...DEFAULT_TARGET, identity: 'shared' });
    const epochs = [...machines.map((_, index) => index + 1), ...(outsider ? [OUTSIDER] : [])];
    const lives = epochs.map((epoch): Life => {
      const path = `${this.#machine(epoch)}a`;
      const isThere = epoch === OUTSIDER && outsider !== 'group';
      if (isThere)
        ask(disk, { kind: 'register', path, current: 0n, key: this.#key(epoch), aptpl: true });
      const paths = path === '1a' && this.#scope.secondPath === 'used' ? [path, '1b'] : [path];
      return { epoch, phase: isThere ? 'mounted' : 'new', paths, run: null, tried: [] };
    });
    const calm = { wasJoined: false, faulted: false, stray: null };
    return { disk, lives, generation: 0, started: -1, harms: [], ...calm };
  }

  *#moves(world: World): Generator<Move> {
    const { generations, fault } = this.#scope;
    const members = generations[world.generation + 1];
    if (members) yield [`the log commits epochs ${members}`, (next) => next.generation++];
    const { stray } = world;
    if (stray) yield [`the abandoned ${stray.kind} executes`, (next) => send(next, stray)];
    const [registrant] = world.disk.inspect().registrations;
    if (
      registrant &&
      !world.faulted &&
      (fault === 'clear' || (fault === 'release' && world.lives.every(hasNotVerified)))
    ) {
      yield [
        `a third party sends ${fault}`,
        (next) => {
          next.faulted = true;
          ask(next.disk, { kind: 'test-unit-ready', path: registrant[0] });
          next.disk.reserveOut(registrant[0], { action: fault, key: registrant[1], type: 7 });
        },
      ];
    }
    for (const [index, life] of world.lives.entries()) {
      for (const [label, change] of this.#movesOf(world, life)) {
        yield [
          `epoch ${life.epoch} ${label}`,
          (next) => change(next, assertDefined(next.lives[index], 'a life')),
        ];
      }
    }
  }

  *#movesOf(world: World, life: Life): Generator<[string, (world: World, life: Life) => void]> {
    if (life.phase === 'gone') return;
    // An end differs from standing still only if the machine has a later epoch.
    const isFollowed = this.#scope.machines.includes(this.#machine(life.epoch), life.epoch);
    if (isFollowed && this.#isDead(life.epoch, world.generation)) {
      yield ['ends', (next, own) => this.#end(next, own)];
    }
    const command = life.run?.step.commands[0];
    if (command === undefined) {
      for (const task of this.#tasksOf(world, life)) {
        yield [`begins to ${task}`, (next, own) => this.#begin(next, own, task)];
      }
      return;
    }
    const isMember = this.#members(world.generation).includes(life.epoch);
    if (isMember && life.run?.task === 'fence' && life.run.generation < world.generation) {
      yield ['gives its outdated fence up', (_, own) => Object.assign(own, { run: null })];
    }
    const label = `sends ${command.kind} on ${command.path}`;
    yield [label, (next, own) => this.#hear(next, own, send(next, command))];
    if (this.#scope.fault !== 'lost-reply' || world.faulted) return;
    yield [
      `${label}, without a reply`,
      (next, own) => {
        next.faulted = true;
        next.stray = command.kind.startsWith('read') ? null : command;
        this.#hear(next, own, { kind: 'timeout', path: command.path });
      },
    ];
  }

  *#tasksOf(
    { generation, started, lives }: World,
    { epoch, phase, tried, paths }: Life,
  ): Generator<Task> {
    const isMember = this.#members(generation).includes(epoch);
    if (phase === 'new') {
      const isIdle = lives
        .filter(
          (other) => other.epoch < epoch && this.#machine(other.epoch) === this.#machine(epoch),
        )
        .every((other) => other.phase === 'gone' || (this.#without === 'idle-proof' && !other.run));
      if (epoch === OUTSIDER) yield 'take';
      else if (isMember && isIdle) yield 'join';
      return;
    }
    if (isMember && started < generation) yield 'fence';
    if (phase !== 'mounted' || epoch === OUTSIDER) return;
    if (this.#scope.defends && !tried.includes('defend')) yield 'defend';
    if (this.#scope.secondPath === 'returns' && paths.join() === '1a' && !tried.includes('admit'))
      yield 'admit';
  }

  #begin(world: World, life: Life, task: Task): void {
    const { epoch, paths } = life;
    const { begin, beginSharing, beginDefence, beginAdmission } = this.#protocol;
    const generation = this.#scope.generations.findLastIndex(
      // A join does not depend on its generation.
      (candidate, at) => (task === 'join' || at <= world.generation) && candidate.includes(epoch),
    );
    const members = this.#members(generation).map((member) => this.#key(member));
    const registrants = { members, lastEpoch: this.#lastEpoch(generation) };
    const goal = { key: this.#key(epoch), paths, aptpl: true, registrants, type: 7 } as const;
    const alone = {
      type: 5,
      lastEpoch: epoch,
      predecessorFenced: true,
      acceptLateWrites: false,
    } as const;
    const step = {
      join: () => beginSharing({ ...goal, task: 'join' }),
      fence: () => beginSharing({ ...goal, task: 'fence' }),
      defend: () => beginDefence(goal),
      admit: () => beginAdmission({ ...goal, path: '1b', witness: '1a' }),
      take: () => begin({ ...goal, ...alone }),
    }[task]();
    const isTaken =
      this.#scope.outsider === 'other-cluster' || world.disk.inspect().reservation?.type === 5;
    life.run = {
      task,
      generation,
      step,
      mustFail: task === 'join' ? isTaken : !mayWrite(world, paths),
    };
    if (task === 'defend' || task === 'admit') life.tried = [...life.tried, task];
  }

  #hear(world: World, life: Life, reply: PrReply): void {
    const run = assertDefined(life.run, 'a run');
    const { share, defend, admit, step: take } = this.#protocol;
    const state = run.step.state as never;
    const step: ProtocolStep<State> =
      run.task === 'take'
        ? take(state, { kind: 'reply', reply })
        : { join: share, fence: share, defend, admit }[run.task](state, reply);
    if (run.task === 'join' && run.mustFail && reply.kind === 'good') world.harms.push('stolen');
    life.run = step.commands.length > 0 ? { ...run, step } : null;
    if (life.run !== null) return;
    const end = step.state.verdict?.kind ?? step.state.kind;
    if (['done', 'mine', 'admitted', 'held'].includes(end)) {
      this.#succeed(world, life, { ...run, step });
      return;
    }
    const isMember = this.#members(world.generation).includes(life.epoch);
    const isOutdated = run.task === 'fence' && run.generation < world.generation;
    if (isMember && !isOutdated && !this.#wasOpened(world) && !this.#scope.outsider)
      world.harms.push('stuck');
    if (life.phase === 'new') life.phase = 'gone';
  }

  #succeed(world: World, life: Life, { task, generation, step, mustFail }: Run): void {
    if (task === 'defend' && mustFail) world.harms.push('unnoticed');
    if (task === 'admit') life.paths = ['1a', '1b'];
    if (task === 'take') life.phase = 'mounted';
    if (task !== 'join' && task !== 'fence') return;
    if (world.disk.inspect().reservation?.type !== 7) world.harms.push('unreserved');
    if (task === 'join') {
      world.wasJoined = true;
      life.paths = step.state.paths ?? [];
      life.phase = this.#isDead(life.epoch, world.generation) ? 'gone' : 'joined';
      if (this.#without === 'report-before-mount') life.phase = 'mounted';
    } else if (generation === world.generation) {
      world.started = generation;
      this.#checkWrites(world);
    }
  }

  #end(world: World, life: Life): void {
    for (const path of this.#without === 'never-unregister' ? life.paths : []) {
      send(world, { kind: 'register', path, current: this.#key(life.epoch), key: 0n, aptpl: true });
    }
    Object.assign(life, { phase: 'gone', run: null });
  }

  /** Makes the change on a copy. Then the members mount and write, and the checks run. */
  #after(before: World, change: Move[1]): World {
    const lives = before.lives.map((life) => ({ ...life }));
    const world: World = { ...before, disk: before.disk.fork(), lives, harms: [] };
    change(world);
    for (const life of lives) {
      if (life.phase === 'joined' && this.#members(world.started).includes(life.epoch))
        life.phase = 'mounted';
      if (life.phase === 'mounted') write(world, life);
    }
    if (this.#wasOpened(world)) return world;
    this.#checkWrites(world);
    if (world.wasJoined && world.disk.inspect().reservation?.type !== 7)
      world.harms.push('unreserved');
    const holders = lives.filter(({ phase }) => phase === 'joined' || phase === 'mounted');
    const living = holders.filter(({ epoch }) => !this.#isDead(epoch, world.generation));
    if (living.some(({ paths }) => !mayWrite(world, paths))) world.harms.push('no-right');
    return world;
  }

  /** Each epoch writes the block with its number. */
  #checkWrites({ disk, started, harms }: World): void {
    const isLate = (epoch: number) => epoch === OUTSIDER || this.#isDead(epoch, started);
    if (started >= 0 && disk.inspect().tasks.some(({ block }) => isLate(block)))
      harms.push('late-write');
  }

  /** A third party has opened the disk. Then only the success of a join or a fence promises anything. */
  #wasOpened(world: World): boolean {
    return world.faulted && this.#scope.fault !== 'lost-reply';
  }

  #name({ disk, lives, generation, started, wasJoined, faulted, stray }: World): string {
    const { registrations, reservation, tasks } = disk.inspect();
    return [
      [...registrations].sort(),
      [reservation?.type, reservation?.holder, tasks.map(({ block }) => block).sort()],
      [generation, started, wasJoined, faulted, this.#number(stray)],
      ...lives.map(({ phase, paths, tried, run }) =>
        phase === 'gone' ? [] : [phase, paths, tried, this.#number(run)],
      ),
    ].join('|');
  }

  #number(value: object | null): number {
    if (value === null) return -1;
    const known = this.#known.get(value);
    if (known !== undefined) return known;
    const name = text(value);
    const number = this.#numbers.get(name) ?? this.#numbers.size;
    this.#numbers.set(name, number);
    this.#known.set(value, number);
    return number;
  }

  #members(generation: number): readonly number[] {
    return this.#scope.generations[generation] ?? [];
  }

  #lastEpoch(generation: number): number {
    if (generation < 0) return 0;
    return Math.max(this.#lastEpoch(generation - 1), ...this.#members(generation));
  }

  #isDead(epoch: number, generation: number): boolean {
    return epoch <= this.#lastEpoch(generation) && !this.#members(generation).includes(epoch);
  }

  #machine(epoch: number): number {
    return this.#scope.machines[epoch - 1] ?? OUTSIDER;
  }

  #key(epoch: number): bigint {
    const isForeign = epoch === OUTSIDER && this.#scope.outsider === 'other-cluster';
    return packKey({ tag: isForeign ? 2 : 1, node: this.#machine(epoch), epoch });
  }
}

/** No protocol can see a RELEASE that comes after its last READ RESERVATION. */
function hasNotVerified({ run }: Life): boolean {
  return run === null || !('wasReset' in run.step.state && run.step.state.wasReset);
}

function ask(disk: EmulatedTarget, command: PrCommand): PrReply {
  const reply = execute(disk, command.path, command);
  return reply.kind === 'unit-attention' ? ask(disk, command) : reply;
}

function send(world: World, command: PrCommand): PrReply {
  if (world.stray?.path === command.path) world.stray = null;
  return ask(world.disk, command);
}

function mayWrite({ disk }: World, paths: readonly string[]): boolean {
  const { reservation, registrations } = disk.inspect();
  return paths.every((path) => !conflicts(reservation, registrations, path, 'write'));
}

function write({ disk }: World, { epoch, paths }: Life): void {
  for (const path of paths) {
    if (disk.inspect().tasks.some(({ block }) => block === epoch)) return;
    ask(disk, { kind: 'test-unit-ready', path });
    disk.submitWrite(path, epoch, '');
  }
}

function told(trail: Trail): string[] {
  return trail === null ? [] : [...told(trail.before), trail.label];
}
