/** What the commands say when they cannot do what the operator expects. */
import { expect, it } from 'vitest';
import { growDisks } from '../../src/cli/disks/disk-grow.ts';
import { deleteGroup, stop } from '../../src/cli/groups/group-verbs.ts';
import { createProgram } from '../../src/cli/program.ts';
import { policyOf } from '../../src/cluster/policy.ts';
import { emptyState } from '../../src/cluster/state.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { HoldfastError } from '../../src/lib/error.ts';
import { Client } from '../../src/operator/api/client.ts';
import { FakeDaemon, QUORATE } from '../operator/server/fake-daemon.ts';
import { aContext } from './a-context.ts';

const never = () => Promise.reject(new Error('no command runs here'));

it.each([
  ['edit db', /show GROUP.*apply -f/s],
  ['group edit db --force', /show GROUP.*apply -f/s],
  ['rm db', /holdfast delete GROUP/],
  ['failover db', /holdfast move GROUP/],
  ['group stop db', /holdfast stop/],
  ['statsu', /Did you mean status/],
])('`holdfast %s` fails, and says what to type', async (typed, advice) => {
  const program = createProgram('0', never, never);
  const names = program.commands.map((command) => command.name());
  expect(new Set(names).size).toBe(names.length);
  for (const command of [program, ...program.commands])
    command.configureOutput({ writeErr: () => {} });
  await expect(program.parseAsync(typed.split(' '), { from: 'user' })).rejects.toMatchObject({
    exitCode: 1,
    message: expect.stringMatching(advice),
  });
});

function withDependents() {
  const web = assertDefined(new FakeDaemon().planSnapshot.state.groups['web'], 'web');
  const group = (name: string, owner: string | null, policy: object) => ({
    ...web,
    owner,
    definition: {
      ...web.definition,
      group: name,
      policy: { ...policyOf(web.definition), ...policy },
    },
  });
  const groups = {
    ledger: group('ledger', 'n1', {}),
    shop: group('shop', 'n2', { after: ['ledger'] }),
    backup: group('backup', null, { with: ['ledger'] }),
    rival: group('rival', 'n3', { apart: ['ledger'] }),
  };
  const stopped = QUORATE.groups.map((status) => ({ ...status, mode: 'standby', owner: null }));
  const { context } = aContext((name) =>
    name === 'status' ? { ...QUORATE, groups: stopped } : { state: { groups } },
  );
  const notices: string[] = [];
  return { context: { ...context, notice: (text: string) => void notices.push(text) }, notices };
}

it('stop names the groups that depend on the group, and what happens to them', async () => {
  const { context, notices } = withDependents();
  await stop(context, 'ledger', { wait: true, timeout: 1_000 });
  expect(notices).toEqual([
    'shop depends on ledger. It keeps running on n2, but cannot start again or fail over until ledger runs.',
    'backup depends on ledger. It cannot start until ledger runs.',
  ]);
});

it('delete names them in its question, and also with --yes', async () => {
  const { context, notices } = withDependents();
  const both = /shop depends on ledger.*backup depends on ledger.*until you remove ledger/;
  await expect(deleteGroup(context, 'ledger', { timeout: 1_000 })).rejects.toThrow(both);
  await deleteGroup(context, 'ledger', { yes: true, timeout: 1_000 });
  expect(notices.join(' ')).toMatch(both);
});

it.each([
  ['DAEMON_UNREACHABLE', 0],
  ['DAEMON_UNREACHABLE', 1],
  ['NODE_UNANSWERED', 1],
  ['REQUEST_TIMED_OUT', 1],
] as const)('a growth that meets %s after %i answers is to be repeated', async (code, count) => {
  const answers = Array(count).fill({ job: 'a', steps: [], isDone: false });
  const { context } = aContext((name) => {
    if (name === 'snapshot') return { state: emptyState };
    if (answers.length === 0) throw new HoldfastError(code, { detail: 'the reason' });
    return answers.pop();
  });
  await expect(growDisks(context, 'db', { timeout: 1_000 })).rejects.toMatchObject({
    code: 'GROW_INTERRUPTED',
    context: { detail: 'the reason' },
  });
});

it('a growth that never reaches a daemon is not interrupted', async () => {
  const context = { ...aContext(never).context, client: new Client('/nonexistent/holdfast.sock') };
  await expect(growDisks(context, 'db', { timeout: 1_000 })).rejects.toMatchObject({
    code: 'DAEMON_UNREACHABLE',
  });
});
