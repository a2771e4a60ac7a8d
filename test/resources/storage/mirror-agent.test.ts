/** The agent `mirror` above a stand-in for the runner. `test/daemon/mirror/io` has both in a cluster. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { OK, type ResourceAgent } from '../../../src/resources/agent.ts';
import { type LocalMirror, mirrorAgent } from '../../../src/resources/storage/mirror/agent.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { contextOf, resource } from '../support/definitions.ts';

const timeouts = { startTimeoutMs: 1_000, stopTimeoutMs: 1_000, monitorTimeoutMs: 1_000 };
const definition = resource('mirror', {}, timeouts);
const context = contextOf();
const FAILED_LEG = { code: 'MIRROR_LEG_FAILED', detail: 'an I/O error' } as const;
const IN_USE = { code: 'DISK_IN_USE', detail: 'it is open: 7 (backup)' };

let clock: VirtualClock;
let mirror: LocalMirror;
let agent: ResourceAgent;

beforeEach(() => {
  clock = new VirtualClock();
  mirror = {
    take: async () => null,
    loss: () => null,
    isOpen: () => false,
    describeUsers: async () => 'it is open: 7 (backup)',
    mark: async () => {},
    mayAwaitLog: () => false,
    checkLeg: async () => null,
    probe: async () => null,
  };
  agent = mirrorAgent({ of: () => mirror }, clock);
});

/** The outcome at the end of the action's timeout. */
async function outcomeOf(verb: 'preflight' | 'start' | 'stop' | 'monitor', epoch = context.epoch) {
  const outcome = agent[verb](definition, { ...context, epoch });
  await clock.advance(1_000);
  return await outcome;
}

describe('a start', () => {
  it('fails with the problem of the runner', async () => {
    mirror.take = async () => FAILED_LEG;
    expect(await outcomeOf('start')).toMatchObject(FAILED_LEG);
  });

  it('waits until udev has closed the device', async () => {
    const closesMs = clock.now() + 50;
    mirror.isOpen = () => clock.now() < closesMs;
    expect(await outcomeOf('start')).toEqual(OK);
  });

  it('accepts an open device only in the epoch that has taken it', async () => {
    expect(await outcomeOf('start')).toEqual(OK);
    mirror.isOpen = () => true;
    expect(await outcomeOf('start')).toEqual(OK);
    expect(await outcomeOf('start', context.epoch + 1)).toMatchObject(IN_USE);
  });
});

it('a stop fails within its timeout while the device is open', async () => {
  await outcomeOf('start');
  mirror.isOpen = () => true;
  expect(await outcomeOf('stop')).toMatchObject(IN_USE);
  mirror.isOpen = () => false;
  expect(await outcomeOf('stop')).toEqual(OK);
});

it('a stop waits for a mark after the device is closed, within the rest of its time', async () => {
  const closesMs = clock.now() + 300;
  mirror.isOpen = () => clock.now() < closesMs;
  const mark = vi.spyOn(mirror, 'mark');
  expect(await outcomeOf('stop')).toEqual(OK);
  expect(mark.mock.calls).toEqual([[500]]);
});

describe('a node is not eligible', () => {
  it('while a killed group has the device open', async () => {
    await outcomeOf('start');
    mirror.isOpen = () => true;
    expect(await outcomeOf('preflight')).toEqual(OK);
    await agent.kill(definition, context);
    expect(await outcomeOf('preflight')).toMatchObject(IN_USE);
  });

  it('while a killed group waits for the log, and says so', async () => {
    mirror.isOpen = () => true;
    mirror.mayAwaitLog = () => true;
    expect(await outcomeOf('preflight')).toMatchObject({ code: 'DISK_AWAITS_MAJORITY' });
  });

  it('while a killed group waits for a leg that fails the check, and names the leg', async () => {
    mirror.isOpen = () => true;
    mirror.mayAwaitLog = () => true;
    mirror.checkLeg = async () => FAILED_LEG;
    expect(await outcomeOf('preflight')).toMatchObject(FAILED_LEG);
  });

  it('while its leg fails the check', async () => {
    mirror.checkLeg = async () => FAILED_LEG;
    expect(await outcomeOf('preflight')).toMatchObject(FAILED_LEG);
  });
});

it('the monitor calls a disk that hangs slow, which proves nothing', async () => {
  mirror.probe = () => new Promise(() => {});
  expect(await outcomeOf('monitor')).toMatchObject({ code: 'DISK_SLOW' });
});

it('the watch reports a loss once', async () => {
  const changed = vi.fn();
  agent.watch(definition, context, changed);
  await clock.advance(1_000);
  expect(changed).not.toHaveBeenCalled();
  mirror.loss = () => FAILED_LEG;
  await clock.advance(1_000);
  expect(changed.mock.calls).toEqual([[expect.objectContaining(FAILED_LEG)]]);
});
