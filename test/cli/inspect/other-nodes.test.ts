/** What `logs` and `disk list` make of the answers of other nodes. */
import { expect, it } from 'vitest';
import { diskList } from '../../../src/cli/disks/disk-list.ts';
import { logs } from '../../../src/cli/inspect/logs.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { HIDDEN } from '../../../src/lib/secrets.ts';
import type { InputOf } from '../../../src/operator/api/operator.ts';
import { QUORATE } from '../../operator/server/fake-daemon.ts';
import { aContext } from '../a-context.ts';

const ownedBy = (owner: string | null) => QUORATE.groups.map((group) => ({ ...group, owner }));

it('logs shows the last lines of the last owner, without control characters', async () => {
  const text = 'old\n\x1b[31mred\r\n\x1b]0;title\x07a\rb\u202e';
  const { context, printed } = aContext((name) => (name === 'groups' ? ownedBy(null) : { text }));
  await logs(context, 'ledger', { lines: 2, resource: 'server' });
  expect(printed).toEqual(['node1 server | red', 'node1 server | a?b?']);
});

it('logs follows the group past a dead owner, until the group is deleted', async () => {
  const groups = ['node1', 'node2', 'node3'].map(ownedBy);
  const { context, printed } = aContext((name, _nowMs, body: InputOf<'output'>) => {
    if (name === 'groups') return groups.shift() ?? [];
    if (body.node === 'node2') throw new HoldfastError('NODE_UNANSWERED');
    return { text: body.cursor ?? 'first', cursor: 'next' };
  });
  const following = logs(context, 'ledger', { lines: 9, resource: 'server', follow: true });
  await expect(following).rejects.toMatchObject({ code: 'UNKNOWN_GROUP' });
  expect(printed).toEqual(['node1 server | first', 'node1 server | next', 'node3 server | first']);
});

it.each([
  ['naa.1', 'group db', '-'],
  [HIDDEN, '?', '?'],
])('disk list joins the nodes, if the group has the disk %s', async (identity, used, free) => {
  const disk = (identity: string, bytes: number, ...devices: string[]) => ({
    identity,
    bytes,
    devices,
    paths: devices.length,
  });
  const nodes = [
    {
      node: 'a',
      problem: null,
      disks: [disk('eui.3', 2 ** 41, 'nvme0n1'), disk('naa.1', 2 ** 30, 'sda', 'sdb')],
    },
    {
      node: 'b',
      problem: null,
      disks: [disk('naa.1', 2 ** 30, 'sdc'), disk('naa.2', 2 ** 23, 'sdd')],
    },
    { node: 'c', problem: 'NODE_UNANSWERED', disks: [] },
  ];
  const definition = { group: 'db', resources: [{ type: 'disk', parameters: { identity } }] };
  const state = { witness: 'disk:naa.2', groups: { db: { definition } } };
  const { context, printed } = aContext((name) => (name === 'disks' ? nodes : { state }));
  await diskList(context);
  expect(printed.slice(1).map((line) => line.split(/ {2,}/))).toEqual([
    ['naa.1', '1.0 GiB', '2, 1', used, 'a (sda sdb), b (sdc)'],
    ['eui.3', '2.0 TiB', '1', free, 'a (nvme0n1)'],
    ['naa.2', '8.0 MiB', '1', 'witness', 'b (sdd)'],
    ['the disks of c are unknown: NODE_UNANSWERED'],
  ]);
});
