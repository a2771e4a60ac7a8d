/** From the outcome of an owner's stop, through the committed state, to what the next owner's programs are told. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { leftBehind } from '../../../src/cluster/predecessor.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { forAllMembers } from '../../../src/daemon/raft/outage-dates.ts';
import { GroupResources } from '../../../src/owner/group-resources.ts';
import type { RunEffect } from '../../../src/owner/run-types.ts';
import { failoverEnvironment } from '../../../src/resources/programs/failover-environment.ts';
import { applyAll, assign, definition, founded, group } from '../../cluster/a-cluster.ts';
import { contextOf, resource } from '../support/definitions.ts';

const WEB = 'web';

/** One ownership on one node, played with agents that do what they are asked, but for what `fails`. */
class Ownership {
  readonly #run: GroupResources;
  readonly #fails: readonly string[];
  readonly #byForce: string;
  readonly commands: Command[] = [];

  /** `byForce`: what is killed in its stop, which succeeds. */
  constructor(state: ClusterState, fails: readonly string[] = [], byForce = '') {
    const { epoch, owner } = group(state);
    this.#fails = fails;
    this.#byForce = byForce;
    this.#run = new GroupResources({
      group: WEB,
      epoch,
      node: owner ?? '',
      incarnation: 1,
      resources: definition(WEB).resources,
      visibleFromMs: 0,
      restarts: { count: 3, windowMs: 60_000 },
      killTimeoutMs: 1_000,
    });
    this.#play(this.#run.step({ kind: 'begin' }, 0));
  }

  serve(): this {
    return this.#play(this.#run.step({ kind: 'lease', state: 'serve' }, 0));
  }

  stop(): this {
    return this.#play(this.#run.step({ kind: 'stop' }, 0));
  }

  /** The application breaks, and the stop comes before it has ended. */
  stopWhileItBreaks(): this {
    const broken = { kind: 'broken', resource: 'app', code: 'EXITED', detail: '' } as const;
    const effects = this.#run.step(broken, 0);
    return this.#play([...effects, ...this.#run.step({ kind: 'stop' }, 0)]);
  }

  #play(effects: readonly RunEffect[]): this {
    const all = [...effects];
    for (const effect of all) {
      if (effect.kind === 'propose') this.commands.push(effect.command);
      if (effect.kind !== 'act') continue;
      const { verb, resource: name } = effect;
      const ok = !this.#fails.includes(`${verb} ${name}`);
      const times = { startedMs: 0, endedMs: 0, spawnedMs: null };
      const end = {
        ok,
        code: ok ? null : 'UNMOUNT_FAILED',
        detail: '',
        ...times,
        byForce: name === this.#byForce,
      };
      all.push(...this.#run.step({ kind: 'action-done', resource: name, verb, end }, 0));
    }
    return this;
  }
}

/** The commands of this owner are committed, except those that only explain a failure. */
function committed(state: ClusterState, { commands }: Ownership): ClusterState {
  const reports = commands.filter(({ kind }) => kind !== 'takeover-failed' && kind !== 'repair');
  return applyAll(state, ...reports.map((report) => forAllMembers(report, state)));
}

function given(state: ClusterState, node: string): ClusterState {
  return applyAll(state, assign(WEB, group(state).epoch, node, { reason: 'move' }));
}

function toldNext(state: ClusterState): string | undefined {
  const context = contextOf(leftBehind(group(state)));
  return failoverEnvironment({ ...resource('application', {}), ...context })['HOLDFAST_CLEAN'];
}

describe('the next owner', () => {
  const first = given(founded, 'n1');

  it('is told that all is clean after an orderly stop, and at the very first start', () => {
    expect(toldNext(first)).toBe('yes');
    const state = committed(first, new Ownership(first).serve().stop());
    expect(toldNext(given(state, 'n2'))).toBe('yes');
  });

  it.each(['stop data', 'stop disk'])('is told otherwise when `%s` failed', (action) => {
    const state = committed(first, new Ownership(first, [action]).serve().stop());
    expect(toldNext(given(state, 'n2'))).toBe('no');
  });

  it('is told otherwise when the application had to be killed', () => {
    const state = committed(first, new Ownership(first, [], 'app').serve().stop());
    expect(toldNext(given(state, 'n2'))).toBe('no');
  });

  it('is told otherwise when the application had broken, and was not started again', () => {
    const state = committed(first, new Ownership(first).serve().stopWhileItBreaks());
    expect(toldNext(given(state, 'n2'))).toBe('no');
  });

  it('is told of an earlier owner, when the one before it stopped without having served', () => {
    const broken = committed(first, new Ownership(first, ['stop data']).serve().stop());
    const second = given(broken, 'n2');
    const third = given(committed(second, new Ownership(second).stop()), 'n3');
    expect(toldNext(third)).toBe('no');
    const served = committed(second, new Ownership(second).serve().stop());
    expect(toldNext(given(served, 'n3'))).toBe('yes');
  });

  it('is told the same when the history has forgotten the stop', () => {
    const state = committed(first, new Ownership(first).serve().stop());
    expect(toldNext(given({ ...state, history: [] }, 'n2'))).toBe('yes');
  });

  it('is told nothing after a recovery, since the lost members may have run the group', () => {
    const recovered = applyAll(
      committed(first, new Ownership(first).serve().stop()),
      { kind: 'recover', survivors: ['n2'], epochJump: 9, by: 'ada' },
      { kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'online', by: 'ada' },
    );
    expect(toldNext(given(recovered, 'n2'))).toBe('unknown');
  });
});
