/** Holds "Three ways through the code" in `src/README.md` against the steps that the parts really take. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ScenarioCluster } from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

const PAGE = readFileSync(new URL('../../src/README.md', import.meta.url), 'utf8');
const ROLES = { node1: 'leader', node2: 'owner', node3: 'next' };

/** Each row as `node part case`. */
function rowsOf(way: string): string[] {
  const table = PAGE.split(`### ${way}\n\n`)[1]?.split('\n\n')[0] ?? '';
  return [...table.matchAll(/^\| (\w+) \| `(.+?)\.ts` \| `(.+?)`/gm)].map((row) =>
    row.slice(1).join(' '),
  );
}

/** The steps that have an effect, in the form of the rows. */
async function stepsAfter(cause: (cluster: ScenarioCluster) => unknown): Promise<string[]> {
  const groups = [groupNamed('g', ['node2', 'node3'])];
  const cluster = new ScenarioCluster({ nodes: 3, groups, leaseMs: 6_000, pulse: true });
  cluster.start();
  await cluster.clock.advance(15_000);
  expect([cluster.leader()?.name, cluster.serving()]).toEqual(['node1', 'node2']);
  const steps: string[] = [];
  for (const [node, role] of Object.entries(ROLES)) {
    for (const part of Object.values(cluster.machine(node).driver).filter((field) => field?.step)) {
      const file = part.constructor.name.replace(/\B[A-Z]/g, '-$&').toLowerCase();
      const step = part.step.bind(part);
      part.step = (event: { kind: string }, now: number) => {
        const effects = step(event, now);
        if (effects.length > 0) steps.push(`${role} ${file} ${event.kind}`);
        return effects;
      };
    }
  }
  cause(cluster);
  await cluster.clock.advance(1_100);
  cluster.end();
  return steps;
}

function move(cluster: ScenarioCluster) {
  const release = {
    kind: 'release',
    group: 'g',
    expectedEpoch: 1,
    to: 'node3',
    reason: 'move',
    by: 'test',
  } as const;
  return cluster.machine('node1').runtime.submit(release, 1_000);
}

/** The preflight checks of a standby run beside every way. */
const partsIn = (steps: readonly string[]) =>
  new Set([...steps.map((field) => field.split(' ')[1]), 'preflight']);

it.each([
  ['A renewal', () => {}],
  ['A failover', (cluster: ScenarioCluster) => cluster.machine('node2').powerOff()],
  ['A move', move],
])('%s passes the parts of its table in their order, and no others', async (way, cause) => {
  const [rows, steps] = [rowsOf(way), await stepsAfter(cause)];
  expect(steps.reduce((left, step) => left.slice(left[0] === step ? 1 : 0), rows)).toEqual([]);
  expect(partsIn(steps)).toEqual(partsIn([...rowsOf('A renewal'), ...rows]));
});
