/** Plays one script: the group starts, the strikes come, all faults end, and the group must settle. */
import { createHash } from 'node:crypto';
import { optionalIn } from '../../../src/cluster/critical.ts';
import type { Output } from '../../../src/daemon/effects.ts';
import type { NodeEvent } from '../../../src/daemon/events.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import type { Violation } from '../simulation/cluster.ts';
import { declareRepaired, setMode } from '../simulation/faults/operators.ts';
import { fewestStrikes } from '../simulation/shrink.ts';
import { FAULTS } from './faults.ts';
import { LoneOwner } from './lone-owner.ts';
import { firstDefinition, GROUP, NODE, type Resources } from './resources.ts';
import { LOOK_EVERY_MS, RULES } from './rules.ts';
import type { Script, Strike } from './script.ts';
import { whyUnsettled } from './settled.ts';

export type Outcome = {
  /** The first one. Null: none. */
  readonly violation: Violation | null;
  /** Of each effect of the daemon and its time. A change that only rearranges the code keeps it. */
  readonly digest: string;
  readonly story: () => string;
  /** Null: the script has ended with a violation. */
  readonly end: End | null;
};

/** The group when it has settled. The lists are sorted by name. */
type End = {
  readonly isServed: boolean;
  readonly resources: readonly string[];
  /** The applications that run. */
  readonly running: readonly string[];
};

/** Longer than the longest pause before a retry, plus a start. */
const SETTLES_WITHIN_MS: Millis = 150_000;
const STAYS_SETTLED_MS: Millis = 10_000;
const STEPS: readonly NodeEvent['kind'][] = [
  'action-done',
  'renewed',
  'broken',
  'inherited',
  'guarded',
];
/** These say nothing that the other effects do not. */
const UNDIGESTED: readonly Output['kind'][] = ['wake-at', 'persist'];
const STORY_LINES = 80;
const SHRINK_ATTEMPTS = 200;

export async function play(script: Script): Promise<Outcome> {
  const game = new Game(script);
  const { owner } = game;
  let end: End | null = null;
  try {
    await game.play();
    if (owner.violations.length === 0) end = endOf(owner);
  } finally {
    owner.end();
  }
  const story = () => owner.score.draw([NODE], STORY_LINES);
  return { violation: owner.violations[0] ?? null, digest: game.digest.digest('hex'), story, end };
}

function endOf({ node, group, rules }: LoneOwner): End {
  const running = rules.processes.filter(({ isRunning }) => isRunning);
  return {
    isServed: clusterStatus(node.runtime, 'simulated').groups[0]?.served === true,
    resources: group.definition.resources.map(({ name }) => name).sort(),
    running: running.map(({ definition }) => definition.name).sort(),
  };
}

/** Leaves out each strike and each extra resource without which the script still breaks this rule. */
export async function shrink(script: Script, rule: string): Promise<Script> {
  const breaks = async (smaller: Script) => (await play(smaller)).violation?.rule === rule;
  const limits = { maxAttempts: SHRINK_ATTEMPTS };
  const { strikes } = await fewestStrikes(
    script.strikes,
    (fewer) => breaks({ ...script, strikes: fewer }),
    limits,
  );
  const { strikes: extras } = await fewestStrikes(
    script.extras,
    (fewer) => breaks({ ...script, strikes, extras: fewer }),
    limits,
  );
  return { ...script, strikes, extras };
}

class Game {
  readonly owner: LoneOwner;
  readonly digest = createHash('sha256');
  readonly #script: Script;
  readonly #definitions = new Set<Resources>();
  /** The strike that waits for the owner's steps. */
  #next: { stepsLeft: number; readonly strike: () => void } | null = null;
  /** The strikes that have not begun, and the faults that have not ended. */
  #open: number;

  constructor(script: Script) {
    this.#script = script;
    this.#open = script.strikes.length;
    this.owner = new LoneOwner(script.seed, firstDefinition(script, script.extras));
    this.owner.traced = (_, { atMs, event, outputs }) => {
      for (const output of outputs ?? []) this.#note(atMs, output);
      if (this.#next === null || !STEPS.includes(event.kind)) return;
      this.#next.stepsLeft -= 1;
      if (this.#next.stepsLeft === 0) this.owner.clock.schedule(0, this.#next.strike);
    };
  }

  async play(): Promise<void> {
    const { owner } = this;
    const { clock, node, rules } = owner;
    owner.start();
    this.#lookAgainAndAgain();
    if (!(await this.#settles())) return;
    rules.isSparing = this.#script.isBearable;
    this.#strikeFrom(0);
    while (this.#open > 0 && owner.violations.length === 0) await clock.advance(LOOK_EVERY_MS);
    // A blackout, or a daemon that was away, may have swallowed the command that ends a fault.
    await clock.until(
      () => node.daemon?.driver.groups.acceptsGroups === true,
      SETTLES_WITHIN_MS,
      LOOK_EVERY_MS,
    );
    setMode(node, { kind: 'group', group: GROUP }, 'online');
    owner.order({ kind: 'arm', by: 'test' });
    declareRepaired(node);
    await this.#settles();
  }

  async #settles(): Promise<boolean> {
    const { owner } = this;
    const { clock } = owner;
    const endMs = clock.now() + SETTLES_WITHIN_MS;
    let sinceMs = clock.now();
    let why: string | null = 'it has not begun';
    while (owner.violations.length === 0) {
      await clock.advance(2 * LOOK_EVERY_MS);
      if (owner.committed !== null) why = whyUnsettled(owner, [...this.#definitions]);
      if (why !== null) sinceMs = clock.now();
      if (clock.now() >= sinceMs + (this.#open > 0 ? 0 : STAYS_SETTLED_MS) && why === null)
        return true;
      if (why !== null && clock.now() >= endMs) owner.report(RULES.settled, NODE, why);
    }
    return false;
  }

  #lookAgainAndAgain(): void {
    const { owner } = this;
    owner.clock.schedule(LOOK_EVERY_MS, () => {
      owner.rules.look();
      this.digest.update(JSON.stringify(owner.node.daemon?.driver.groups.states() ?? null));
      this.#lookAgainAndAgain();
    });
  }

  #note(atMs: Millis, output: Output): void {
    if (UNDIGESTED.includes(output.kind)) return;
    const effect = output.kind === 'applied' ? output.envelope.command : output;
    this.digest.update(JSON.stringify([atMs, effect]));
    if (output.kind === 'act')
      this.owner.score.note(NODE, `${output.verb} ${output.definition.name}`);
    if (output.kind === 'self-fence' && this.owner.rules.isSparing)
      this.owner.report(RULES.spared, NODE, output.cause);
    const group = output.kind === 'applied' ? output.after.groups[GROUP] : undefined;
    if (group === undefined) return;
    this.#definitions.add(group.definition.resources);
    for (const name of optionalIn(group.definition.resources))
      this.owner.rules.everOptional.add(name);
  }

  #strikeFrom(at: number): void {
    const strike = this.#script.strikes[at];
    if (strike === undefined) return;
    const next = {
      stepsLeft: strike.afterSteps ?? Infinity,
      strike: () => {
        if (this.#next !== next) return;
        this.#next = null;
        this.#strike(strike);
        this.#strikeFrom(at + 1);
      },
    };
    this.#next = next;
    this.owner.clock.schedule(strike.afterMs, next.strike);
  }

  #strike(strike: Strike): void {
    const { owner } = this;
    const { fault, resource, mistake, lastsMs } = strike;
    owner.score.note('fault', fault, { resource, mistake, lastsMs });
    owner.checkers.epochs.newCause();
    const end = FAULTS[fault](owner, strike);
    if (end === undefined || lastsMs === null) {
      this.#open -= 1;
      return;
    }
    owner.clock.schedule(lastsMs, () => {
      owner.score.note('fault', `${fault} has ended`);
      owner.checkers.epochs.newCause();
      end();
      this.#open -= 1;
    });
  }
}
