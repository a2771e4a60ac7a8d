/** Programs that need longer than their timeouts, because they wait for a storage that pauses. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import type { ResourceAgent } from '../../../src/resources/agent.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { OcfAgent } from '../../../src/resources/programs/ocf/agent.ts';
import { OCF_PLACES } from '../../../src/resources/programs/ocf/program.ts';
import { StepsAgent } from '../../../src/resources/programs/steps/agent.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { scratch } from '../../tools/scratch.ts';
import { contextOf, resource } from '../support/definitions.ts';
import { BRIEF_MS, stalledClock } from '../support/stalled-clock.ts';

await requireKernel('control groups v2');

const START = 'sleep .4; echo started >> story';
const STOP = 'sleep .4; echo stopped >> story';
const sh = (script: string) => ['sh', '-c', script];
const readiness = ['command', 'test', '-s', 'story'];
const IDLE = 'while :; do sleep .05; done';

it.each([
  [
    'application',
    'a signal',
    { command: sh(`trap '${STOP}; exit' TERM; ${START}; ${IDLE}`), readiness },
  ],
  [
    'application',
    'a command',
    {
      command: sh(`${START}; until grep -q stopped story; do sleep .05; done`),
      stop: sh(STOP),
      readiness,
    },
  ],
  [
    'application',
    'a late fork, and a signal',
    { command: sh(`sleep .4; (trap '${STOP}; exit' TERM; ${START}; ${IDLE}) &`), readiness },
  ],
  ['steps', 'a command', { start: sh(START), stop: sh(STOP) }],
] as const)('%s with %s for its stop starts and stops in order', async (type, _how, parameters) => {
  const directory = aDirectory();
  const Agent = type === 'steps' ? StepsAgent : ApplicationAgent;
  await play(
    new Agent({ clock, logDirectory: directory }),
    resource(type, { ...parameters, directory }),
    directory,
  );
});

it('an application with a late pid file starts and stops in order', async () => {
  const directory = aDirectory();
  const command = sh(`trap '${STOP}; exit' TERM; ${START}; echo $$ > pid; ${IDLE}`);
  await play(
    new ApplicationAgent({ clock, logDirectory: directory }),
    resource('application', { command, 'pid-file': join(directory, 'pid'), directory }),
    directory,
  );
});

it('an OCF agent starts and stops in order', async () => {
  const directory = aDirectory();
  const script = `#!/bin/sh
    cd ${directory}
    case $1 in
      meta-data) echo '<resource-agent name="slow"><version>1.1</version><parameters/><actions/></resource-agent>';;
      start) ${START};;
      stop) ${STOP};;
      monitor) exit 7;;
    esac`;
  writeFileSync(join(directory, 'slow'), script, { mode: 0o755 });
  const places = { ...OCF_PLACES, agentsDirectory: directory };
  await play(
    new OcfAgent({ clock, logDirectory: directory, places }),
    resource('ocf', { agent: 'slow' }),
    directory,
  );
});

function aDirectory(): string {
  const directory = scratch('holdfast-stalled-');
  return directory;
}

async function play(
  agent: ResourceAgent,
  definition: ResourceDefinition,
  directory: string,
): Promise<void> {
  onTestFinished(async () => void (await agent.kill(definition, contextOf())));
  const brief = { ...definition, startTimeoutMs: BRIEF_MS, stopTimeoutMs: BRIEF_MS };
  const context = contextOf({ storageClock: stalledClock });
  expect(await agent.start(brief, context)).toMatchObject({ status: 0 });
  const { status, byForce } = await agent.stop(brief, context);
  expect([status, byForce]).toEqual([0, undefined]);
  expect(readFileSync(join(directory, 'story'), 'utf8')).toBe('started\nstopped\n');
}
