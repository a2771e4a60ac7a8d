/** A group on an emulated NVMe disk: the real state, the real disk agent and the real adapter. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../../src/cluster/command.ts';
import { leftBehind } from '../../../../src/cluster/predecessor.ts';
import { WRITER_LIMIT } from '../../../../src/cluster/state.ts';
import { clusterTag, packKey } from '../../../../src/fencing/protocol/key.ts';
import { backoffOf } from '../../../../src/planner/long-back-off.ts';
import { createDiskAgent } from '../../../../src/resources/storage/disk/agent.ts';
import { applyAll, assign, founded, group, refusal } from '../../../cluster/a-cluster.ts';
import { alive, Leader } from '../../../planner/a-plan.ts';
import { contextOf, resource } from '../../../resources/support/definitions.ts';
import { EmulatedNamespace, LINUX, type NamespaceOptions } from './controller.ts';
import { deviceOn, PATH } from './device.ts';

const LATE = 'LATE_WRITES_POSSIBLE';

class Site {
  state = founded;
  readonly namespace: EmulatedNamespace;
  readonly disk;

  constructor(options: NamespaceOptions, more: object = {}) {
    this.namespace = new EmulatedNamespace(options);
    const parameters = { device: 'emulated:/target#0', 'volatile-reservations': true, ...more };
    this.disk = { ...resource('disk', parameters), name: 'disk' };
  }

  commit(command: Command): void {
    this.state = applyAll(this.state, command);
  }

  /** A new daemon starts the disk in a new epoch. No earlier owner has reported a stop. */
  async start(nodeNumber: number, host = `n${nodeNumber}`) {
    const node = `n${nodeNumber}`;
    this.commit({ ...assign('web', group(this.state).epoch, node), leaseRemainderMs: 0 });
    const { epoch } = group(this.state);
    const { diskPasts, predecessorFenced, predecessor } = leftBehind(group(this.state));
    const context = contextOf({ nodeNumber, epoch, diskPasts, predecessorFenced, predecessor });
    const more = { adapter: 'nvme', blockDevices: null, close: async () => {} } as const;
    const open = async () => ({ ...deviceOn(this.namespace, host), ...more });
    const agent = createDiskAgent({ initiator: host, open });
    const { code } = await agent.start(this.disk, context);
    const report = { group: 'web', expectedEpoch: epoch, node };
    if (code) this.commit({ kind: 'takeover-failed', ...report, code, detail: '' });
    else this.commit({ kind: 'fenced', ...report, disk: 'disk' });
    return { result: code ?? 'held', agent, context };
  }

  async starts(...nodes: readonly number[]) {
    const results = [];
    for (const node of nodes) results.push((await this.start(node)).result);
    return results;
  }

  get word(): Command {
    const subject = { kind: 'late-writes', group: 'web' } as const;
    return { kind: 'forget-failures', subject, throughEpoch: this.state.lastEpoch, by: 'op' };
  }
}

describe.each([
  ['the standard', {}],
  ['Linux', LINUX],
])('after a power loss of all nodes, on a target like %s', (_, options) => {
  it.each([1, WRITER_LIMIT + 1])(
    'another node gets the disk after %i tries of the old owner',
    async (tries) => {
      const site = new Site(options);
      await site.start(1);
      const late = site.namespace.write('n1', 'late');
      expect(await site.starts(...Array(tries).fill(1))).toEqual(Array(tries).fill(LATE));
      expect(await site.starts(2)).toEqual(['held']);
      site.namespace.write('n2', 'new').land();
      late.land();
      site.namespace.write('n1', 'later').land();
      expect(site.namespace.content).toBe('new');
    },
  );

  it('the replacement of the old owner gets the disk at once', async () => {
    const site = new Site(options);
    await site.start(1);
    expect((await site.start(1, 'new')).result).toBe('held');
  });

  it('the operator’s word lets the old owner start once', async () => {
    const site = new Site(options);
    expect(await site.starts(1, 1)).toEqual(['held', LATE]);
    site.commit(site.word);
    expect(group(site.state).failures).toEqual([]);
    expect(await site.starts(1, 1, 2)).toEqual(['held', LATE, 'held']);
  });

  it('`accept-late-writes` in the definition lets it start each time', async () => {
    const site = new Site(options, { 'accept-late-writes': true });
    expect(await site.starts(1, 1, 1)).toEqual(['held', 'held', 'held']);
  });
});

describe('the refusal of a crashed owner', () => {
  function planWithOnlyN1({ state }: Site): string {
    const without = alive({ ineligible: { web: 'DISK_PATHS_LOST' } });
    const leader = new Leader(state, {
      n1: alive({ eligible: ['web'] }),
      n2: without,
      n3: without,
    });
    leader.now = leader.leaderSinceMs + 20_000;
    return leader.plan().join();
  }

  it('leads to its own remedy, and not to a plain `cleanup`', async () => {
    const site = new Site(LINUX);
    await site.starts(1, 1);
    const words = JSON.stringify(backoffOf(group(site.state), []));
    expect(words).toContain(`holdfast problems ${LATE}`);
    expect(words).not.toContain('holdfast cleanup');
  });

  it('counts as its try only until another node has taken the disk', async () => {
    const site = new Site(LINUX);
    await site.starts(1, 1);
    expect(planWithOnlyN1(site)).toContain('GROUP_RESTS');
    await site.start(2);
    const report = { group: 'web', expectedEpoch: 3, node: 'n2', detail: '' };
    site.commit({ kind: 'takeover-failed', ...report, code: 'DISK_PATHS_LOST' });
    expect(planWithOnlyN1(site)).toContain('assign web@3 to n1');
  });

  // With two disks, each node can get one of them and be refused at the other.
  it('is excused only twice, however often another node takes the disk', async () => {
    const site = new Site(LINUX);
    await site.start(1);
    const report = { group: 'web', detail: '' };
    const plans = [];
    for (let round = 0; round < 3; round += 1) {
      site.commit({ ...assign('web', group(site.state).epoch, 'n1'), leaseRemainderMs: 0 });
      const refused = { ...report, expectedEpoch: group(site.state).epoch, node: 'n1' };
      site.commit({ kind: 'takeover-failed', ...refused, code: LATE });
      site.commit({ ...assign('web', group(site.state).epoch, 'n2'), leaseRemainderMs: 0 });
      const taken = { group: 'web', expectedEpoch: group(site.state).epoch, node: 'n2' };
      site.commit({ kind: 'fenced', ...taken, disk: 'disk' });
      site.commit({ kind: 'takeover-failed', ...report, ...taken, code: LATE });
      plans.push(/assign|GROUP_RESTS/.exec(planWithOnlyN1(site))?.[0]);
    }
    expect(plans).toEqual(['assign', 'assign', 'GROUP_RESTS']);
  });
});

describe('the operator’s word', () => {
  it('is needed after the storage has lost its keys, and helps after many tries', async () => {
    const site = new Site(LINUX);
    await site.start(1);
    site.namespace.powerLoss();
    for (let round = 0; round < WRITER_LIMIT; round += 1) {
      expect(await site.starts(1, 2)).toEqual([LATE, LATE]);
    }
    site.commit(site.word);
    expect(await site.starts(1)).toEqual(['held']);
  });

  it('covers neither a running owner nor a later crash', async () => {
    const site = new Site({});
    await site.starts(1, 1);
    const delayed = site.word;
    await site.start(2);
    expect(refusal(site.state, site.word)).toBe('NO_LATE_WRITES');
    expect(await site.starts(2)).toEqual([LATE]);
    expect(refusal(site.state, delayed)).toBe('NO_LATE_WRITES');
  });
});

describe('the reservation type', () => {
  it('by default keeps a surviving key from writing, and the owner reports that key', async () => {
    const site = new Site(LINUX);
    await site.start(1);
    const { agent, context } = await site.start(2);
    const key = packKey({ tag: clusterTag(context.clusterId), node: 1, epoch: 1 });
    const late = { kind: 'register', path: PATH, current: 0n, key, aptpl: false } as const;
    await deviceOn(site.namespace, 'n1').execute(late, context.signal);
    expect(site.namespace.write('n1', 'late').status).not.toBe(0);
    expect((await agent.monitor(site.disk, context)).code).toBe('KEY_SURVIVES_PREEMPT');
  });

  it.each([5, 6])('%i is refused', async (type) => {
    const site = new Site(LINUX, { 'reservation-type': type });
    const { result, agent, context } = await site.start(1);
    expect(result).toBe('RESERVATION_TYPE_UNSAFE');
    expect((await agent.preflight(site.disk, context)).code).toBe(result);
  });
});
