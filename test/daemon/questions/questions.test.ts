/** Questions to other nodes: who may answer, and what bounds them. */
import { expect, it, vi } from 'vitest';
import { inspect } from '../../../src/daemon/questions/inspect.ts';
import { Questions } from '../../../src/daemon/questions/questions.ts';
import type { Ports } from '../../../src/daemon/world.ts';
import { serving } from '../../cluster/a-cluster.ts';
import { aNode } from '../a-node.ts';

const DISKS = { kind: 'disks', disks: [] } as const;
const output = (resource: string) =>
  ({ kind: 'output', group: 'web', resource, cursor: '' }) as const;

/** Its own disk never answers. */
function aMember() {
  const { promise, resolve: timeUp } = Promise.withResolvers<void>();
  const ports = {
    node: { config: { node: 'a' }, incarnation: 7 },
    clock: { after: () => promise },
    mesh: { sendControl: vi.fn() },
    inspect: vi.fn(() => new Promise(() => undefined)),
  };
  return { ...ports, timeUp, questions: new Questions(ports as unknown as Ports) };
}

it('only the reply of the asked node to this daemon counts', async () => {
  const { questions } = aMember();
  const asked = questions.ask('b', { kind: 'disks' });
  const right = {
    kind: 'question-reply',
    from: 'b',
    to: 'a',
    requestId: 1,
    incarnation: 7,
  } as const;
  for (const wrong of [{ from: 'c' }, { incarnation: 6 }, { requestId: 2 }])
    await questions.receive({ ...right, ...wrong, reply: { kind: 'failed', detail: '' } });
  await questions.receive({ ...right, reply: DISKS });
  expect(await asked).toEqual(DISKS);
});

it('a frozen disk gets three different questions, and each question ends', async () => {
  const { questions, inspect, timeUp } = aMember();
  const asked = [...'aabcde'].map((name) =>
    questions.ask('a', output(name)).catch(({ code }) => code),
  );
  timeUp();
  expect(new Set(await Promise.all(asked))).toEqual(new Set(['NODE_UNANSWERED']));
  expect(inspect).toHaveBeenCalledTimes(3);
});

it('a question cannot name another file', async () => {
  const node = aNode({ replica: { state: serving } });
  expect(await inspect(node, '/var/log', output('../dpkg'))).toMatchObject({ kind: 'failed' });
});
