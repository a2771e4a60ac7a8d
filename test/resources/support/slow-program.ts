/** A real application for one test, and the progress that its agent reports. */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { ApplicationAgent } from '../../../src/resources/programs/application/agent.ts';
import { contextOf, resource } from './definitions.ts';

export function slowProgram(
  parameters: ResourceDefinition['parameters'],
  times: Partial<ResourceDefinition> = {},
) {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-slow-'));
  chmodSync(directory, 0o777);
  const agent = new ApplicationAgent({ clock, logDirectory: directory });
  const definition = resource('application', { ...parameters, directory }, times);
  const heard: string[] = [];
  const context = contextOf({ progress: ({ detail }) => detail && heard.push(detail) });
  const act = (verb: 'start' | 'stop' | 'kill') => agent[verb](definition, context);
  onTestFinished(async () => {
    await act('kill');
    rmSync(directory, { recursive: true, force: true });
  });
  return { directory, heard, act };
}
