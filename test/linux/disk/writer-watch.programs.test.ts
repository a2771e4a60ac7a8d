/** The search for raw writers with the real kernel, on a loop device. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DEFAULT_TARGET } from '../../../src/demo/disk/commands.ts';
import { DiskServer } from '../../../src/demo/disk/server.ts';
import { openFenceDevice } from '../../../src/fencing/devices/choose.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { findBlockDevice, isFree } from '../../../src/linux/disk/block-device.ts';
import { DeviceOpens } from '../../../src/linux/disk/device-opens.ts';
import { writerScans } from '../../../src/linux/disk/raw-writers.ts';
import { OK } from '../../../src/resources/agent.ts';
import { createDiskAgent } from '../../../src/resources/storage/disk/agent.ts';
import { contextOf, resource } from '../../resources/support/definitions.ts';
import { must } from '../../resources/support/shell.ts';
import { scratch } from '../../tools/scratch.ts';

/** Two nodes of one loop device, which no other program of this machine knows. */
function twoNodes() {
  const home = scratch('holdfast-writers-');
  must('truncate', '-s', '1M', join(home, 'image'));
  const loop = must('losetup', '--find', '--show', join(home, 'image')).trim();
  onTestFinished(() => void must('losetup', '--detach', loop));
  const directory = join(home, 'dev');
  mkdirSync(directory);
  must('mount', '-t', 'tmpfs', 'nodes', directory);
  onTestFinished(() => void must('umount', '--lazy', directory));
  const [node, second] = [join(directory, 'disk'), join(directory, 'second')];
  for (const path of [node, second]) must('cp', '-a', loop, path);
  return { loop, node, second };
}

/** Resolves when another process has the node open for writing. */
async function beginWriter(node: string): Promise<void> {
  const writer = spawn('sh', ['-c', 'exec 3<>"$0"; echo; exec sleep 300', node]);
  const ended = once(writer, 'exit');
  onTestFinished(async () => {
    writer.kill('SIGKILL');
    await ended;
  });
  await once(writer.stdout, 'data');
}

describe('the opens of a node', () => {
  async function watched() {
    const nodes = twoNodes();
    const opens = new DeviceOpens();
    const moment = opens.watch([nodes.node]);
    await isFree(nodes.node);
    return { ...nodes, opens, isUnopened: () => opens.areUnopenedSince(moment, [nodes.node]) };
  }

  it('prove nothing before the kernel has reported one', () => {
    const { node } = twoNodes();
    const opens = new DeviceOpens();
    expect(opens.areUnopenedSince(opens.watch([node]), [node])).toBe(false);
  });

  it('count only if another process has made them', async () => {
    const { node, isUnopened } = await watched();
    expect(isUnopened()).toBe(true);
    await beginWriter(node);
    expect(isUnopened()).toBe(false);
  });

  it('do not count for another watched node', async () => {
    const { second, opens, isUnopened } = await watched();
    opens.watch([second]);
    await beginWriter(second);
    expect(isUnopened()).toBe(true);
  });

  it('prove nothing about a node that was created anew, or is gone', async () => {
    const { loop, node, opens, isUnopened } = await watched();
    rmSync(node);
    expect(opens.watch([node])).toBeNull();
    must('cp', '-a', loop, node);
    expect(isUnopened()).toBe(false);
  });
});

describe('the disk agent of a standby', () => {
  const SCAN_IS_OLD_MS = 600;
  let nowMs = 1e9;

  /** An emulated target takes the reservations, and the loop device stands for the disk in this kernel. */
  async function checkedStandby() {
    const nodes = twoNodes();
    const disks = { '0': { ...DEFAULT_TARGET, identity: 'naa.1' } };
    const options = { address: '127.0.0.1:0', disks, file: null, blocks: 16, writeDelayMs: 0 };
    const server = new DiskServer({ ...options, clock });
    const definition = resource('disk', { device: `emulated:${await server.start()}#0` });
    onTestFinished(() => server.stop());
    const blockDevices = [await findBlockDevice(nodes.loop)];
    const agent = createDiskAgent({
      initiator: 'node1',
      open: async (choice) => Object.assign(await openFenceDevice(choice), { blockDevices }),
    });
    // Only the test moves the clock of the scans, so none is due or recent by chance.
    vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
    const scans = vi.spyOn(writerScans, 'find');
    onTestFinished(() => void vi.restoreAllMocks());
    const act = (verb: 'preflight' | 'start' | 'stop', epoch: number) => {
      nowMs += SCAN_IS_OLD_MS;
      return agent[verb](definition, contextOf({ epoch, lastEpoch: epoch }));
    };
    expect(await act('preflight', 1)).toEqual(OK);
    return { ...nodes, act, scans };
  }
  const IN_USE = { code: 'DISK_IN_USE', detail: expect.stringMatching(/\d+ \((sh|sleep)\)/) };

  it('takes the disk over without another scan', async () => {
    const { act, scans } = await checkedStandby();
    expect(await act('start', 1)).toMatchObject({ status: 0 });
    expect(scans).toHaveBeenCalledOnce();
  });

  it('refuses a takeover beside a writer that has come since its last check', async () => {
    const { loop, act } = await checkedStandby();
    await beginWriter(loop);
    expect(await act('start', 1)).toMatchObject(IN_USE);
  });

  it('finds a writer that an ownership has left, although the kernel has reported no open', async () => {
    const { second, act } = await checkedStandby();
    expect(await act('start', 1)).toMatchObject({ status: 0 });
    await beginWriter(second);
    expect(await act('stop', 1)).toMatchObject({ status: 0 });
    expect(await act('start', 2)).toMatchObject(IN_USE);
  });
});
