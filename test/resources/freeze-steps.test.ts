/** The contract of the agents tests each freeze, but passes for an agent that has none. */
import { expect, it } from 'vitest';
import { monotonicClock as clock } from '../../src/linux/clock.ts';
import type { ResourceAgent } from '../../src/resources/agent.ts';
import { NfsExportAgent } from '../../src/resources/programs/nfs-export/agent.ts';
import { NfsServerAgent } from '../../src/resources/programs/nfs-server/agent.ts';

it('the guardian needs no step to freeze NFS, and does not have to tear it down', () => {
  const server = new NfsServerAgent({ clock, log: () => {}, applications: {} as ResourceAgent });
  expect([server.freezeSteps(), new NfsExportAgent({ clock }).freezeSteps()]).toEqual([[], []]);
});
