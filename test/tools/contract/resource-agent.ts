/**
 * The contract of the port `ResourceAgent`: what every agent must do whatever it manages, as a list
 * that runs in vitest (what needs no rights), in namespaces of the host and in guests of the laboratory
 * (`resource-agent-runner.ts`).
 *
 * Reference: OCF Resource Agent API 1.1, "actions".
 */
import { deepEqual, equal, notEqual } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import type { Teardown } from '../../../src/linux/teardown.ts';
import { adopt } from '../../../src/resources/adopt.ts';
import type { ActionContext, Outcome, ResourceAgent } from '../../../src/resources/agent.ts';

export type AgentLab = {
  readonly agent: ResourceAgent;
  /** The agent of a later daemon, which remembers nothing. */
  newAgent(): ResourceAgent;
  readonly definition: ResourceDefinition;
  readonly context: ActionContext;
  /** What the guardian does while there is a lease; called before each start and resume. */
  lease(): Promise<void>;
  undo(item: Teardown): Promise<void>;
  /** Whether a node that runs it is not eligible to take it; only a name elsewhere may be taken twice. */
  readonly holds: boolean;
};

export type Clause = { readonly name: string; readonly run: (lab: AgentLab) => Promise<void> };

type Verb = 'prepare' | 'start' | 'stop' | 'kill' | 'suspend' | 'resume' | 'monitor';

async function act(lab: AgentLab, verb: Verb | 'preflight'): Promise<Outcome> {
  if (verb === 'start' || verb === 'resume') await lab.lease();
  return await lab.agent[verb](lab.definition, lab.context);
}

async function succeeds(lab: AgentLab, ...verbs: readonly Verb[]): Promise<void> {
  for (const verb of verbs) {
    const { status, code, detail } = await act(lab, verb);
    equal(status, 0, `${verb}: ${code} ${detail}`);
  }
}

async function isRunning(lab: AgentLab, running: boolean): Promise<void> {
  const { status, code, detail } = await act(lab, 'monitor');
  equal(status, running ? 0 : 7, `monitor: ${code} ${detail}`);
}

async function isEligible(lab: AgentLab, eligible: boolean): Promise<void> {
  const { status, code, detail } = await act(lab, 'preflight');
  if (eligible) equal(status, 0, `preflight: ${code} ${detail}`);
  else notEqual(status, 0, 'eligible to take what it holds');
}

/** A later daemon tries to adopt the resource. The note travels as JSON. */
async function restart(lab: AgentLab): Promise<{ later: AgentLab; outcome: Outcome }> {
  const { agent, definition, context } = lab;
  const { note } = JSON.parse(JSON.stringify({ note: agent.note?.(definition, context) }));
  const later = { ...lab, agent: lab.newAgent() };
  await lab.lease();
  return { later, outcome: await adopt(later.agent, definition, context, note) };
}

/** Brings the laboratory back to "nothing runs here" before each clause. */
export async function reset(lab: AgentLab): Promise<void> {
  await act(lab, 'kill');
}

export const RESOURCE_AGENT_CONTRACT: readonly Clause[] = [
  {
    name: 'what was never started is not running, and its preflight changes nothing',
    run: async (lab) => {
      await isRunning(lab, false);
      await isEligible(lab, true);
      await isRunning(lab, false);
    },
  },
  {
    name: 'to stop or to kill what does not run is a success',
    run: async (lab) => {
      await succeeds(lab, 'stop', 'kill', 'stop', 'kill');
      await isRunning(lab, false);
    },
  },
  {
    name: 'prepared, twice, it is not running yet, and can be given up',
    run: async (lab) => {
      await succeeds(lab, 'prepare', 'prepare');
      await isRunning(lab, false);
      await succeeds(lab, 'stop');
      await isRunning(lab, false);
      await isEligible(lab, true);
    },
  },
  {
    name: 'started, with or without preparation, and started again, it runs',
    run: async (lab) => {
      await succeeds(lab, 'start');
      await isRunning(lab, true);
      await succeeds(lab, 'start');
      await isRunning(lab, true);
      await succeeds(lab, 'stop', 'prepare', 'start');
      await isRunning(lab, true);
      if (lab.holds) await isEligible(lab, false);
    },
  },
  {
    name: 'stopped, and stopped again, it leaves a node that is eligible to take it',
    run: async (lab) => {
      await succeeds(lab, 'start', 'stop');
      await isRunning(lab, false);
      await succeeds(lab, 'stop');
      await isEligible(lab, true);
    },
  },
  {
    name: 'killed, and killed again, it leaves a node that is eligible to take it, and can start',
    run: async (lab) => {
      await succeeds(lab, 'prepare', 'start', 'kill');
      await isRunning(lab, false);
      await succeeds(lab, 'kill');
      await isEligible(lab, true);
      await succeeds(lab, 'start');
      await isRunning(lab, true);
    },
  },
  {
    name: 'suspended and resumed, each twice, it runs as before',
    run: async (lab) => {
      await succeeds(lab, 'start', 'suspend', 'suspend', 'resume', 'resume');
      await isRunning(lab, true);
      await succeeds(lab, 'stop');
    },
  },
  {
    name: 'suspended, it can be stopped, and killed',
    run: async (lab) => {
      await succeeds(lab, 'start', 'suspend', 'stop');
      await isRunning(lab, false);
      await succeeds(lab, 'start', 'suspend', 'kill');
      await isRunning(lab, false);
    },
  },
  {
    name: 'what it tells the guardian is plain data, undoes it, and can be undone twice',
    run: async (lab) => {
      await succeeds(lab, 'prepare', 'start');
      const items = lab.agent.teardown(lab.definition, lab.context);
      deepEqual(JSON.parse(JSON.stringify(items)), items);
      notEqual(items.length, 0, 'something must be undone');
      for (const item of [...items, ...items]) await lab.undo(item);
      await isRunning(lab, false);
      await succeeds(lab, 'start');
      await isRunning(lab, true);
    },
  },
  {
    name: 'adopted by a later daemon, it runs on, has the same teardown, and can be ended',
    run: async (lab) => {
      await succeeds(lab, 'prepare', 'start');
      const teardown = lab.agent.teardown(lab.definition, lab.context);
      const { later, outcome } = await restart(lab);
      equal(outcome.status, 0, `adopt: ${outcome.code} ${outcome.detail}`);
      deepEqual(later.agent.teardown(lab.definition, lab.context), teardown);
      await isRunning(lab, true);
      await succeeds(later, 'suspend', 'resume');
      await isRunning(later, true);
      // P3: the later agent may have missed a lost write, so it must not vouch for the mount.
      if (lab.definition.type === 'filesystem')
        equal((await act(later, 'start')).code, 'MOUNT_ADOPTED');
      // Not `stop`: the earlier agent still lives here, and may keep a mount busy.
      await succeeds(later, 'kill');
      await isRunning(later, false);
      await reset(lab);
    },
  },
  {
    name: 'if the guardian can freeze it, a later daemon adopts and resumes it',
    run: async (lab) => {
      await succeeds(lab, 'prepare', 'start');
      const steps = lab.agent.freezeSteps?.(lab.definition, lab.context) ?? null;
      if (steps === null) return;
      for (const step of steps) await lab.undo(step);
      const { later, outcome } = await restart(lab);
      equal(outcome.status, 0, `adopt: ${outcome.code} ${outcome.detail}`);
      await succeeds(later, 'resume');
      await isRunning(later, true);
      for (const { path } of steps.filter((step) => step.kind === 'freeze-cgroup'))
        equal(readFileSync(`${path}/cgroup.freeze`, 'utf8'), '0\n');
      await succeeds(later, 'kill');
      await reset(lab);
    },
  },
  {
    name: 'what does not run is not adopted, and the attempt does not start it',
    run: async (lab) => {
      const { later, outcome } = await restart(lab);
      notEqual(outcome.status, 0, 'adopted');
      await isRunning(later, false);
    },
  },
  {
    name: 'a parameter that is missing is a code and not an exception',
    run: async (lab) => {
      const definition = { ...lab.definition, parameters: {} };
      const { status, code } = await lab.agent.preflight(definition, lab.context);
      equal(status, 6);
      equal(code, 'RESOURCE_MISCONFIGURED');
    },
  },
];
