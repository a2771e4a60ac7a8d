/** The emulated disk, over its socket, keeps the same contract as a real one. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { DEFAULT_TARGET } from '../../src/demo/disk/commands.ts';
import { EmulatedDisk } from '../../src/demo/disk/disk.ts';
import { DiskServer } from '../../src/demo/disk/server.ts';
import { toSocket } from '../../src/fencing/devices/emulated/address.ts';
import { EmulatedDevice } from '../../src/fencing/devices/emulated/client.ts';
import { monotonicClock } from '../../src/linux/clock.ts';
import { blank, FENCE_DEVICE_CONTRACT, type FenceLab } from '../tools/contract/fence-device.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { Pausable } from './pausable.ts';

/** Relays the connections to the server, so that they can pause and break. */
class Cable extends Pausable {
  readonly #relay: Server;

  constructor(address: string) {
    super();
    this.#relay = createServer((near) => {
      const far = connect(toSocket(address));
      for (const end of [near, far]) end.on('error', () => near.destroy());
      near.on('close', () => far.destroy());
      near.on('data', (data) => {
        if (this.isLost) near.destroy();
        else void this.passed().then(() => far.write(data));
      });
      far.pipe(near);
    });
  }

  async open(): Promise<string> {
    await once(this.#relay.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(this.#relay.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#relay.close();
  }
}

describe.each(['a Unix socket', 'loopback TCP'])('an emulated disk on %s', (where) => {
  const directory = suiteScratch('holdfast-disk-');
  let server: DiskServer;
  let lab: FenceLab;
  const opened: { close(): void }[] = [];

  beforeAll(async () => {
    server = new DiskServer({
      address: where === 'loopback TCP' ? '127.0.0.1:0' : join(directory, 'disk.sock'),
      disks: { '0': { ...DEFAULT_TARGET, identity: 'naa.6001405000000000' } },
      file: join(directory, 'image.json'),
      blocks: 64,
      writeDelayMs: 0,
      clock: monotonicClock,
    });
    const address = await server.start();
    const common = { address, lun: '0', timeoutMs: 10_000 };
    const device = (initiator: string) => {
      const made = new EmulatedDevice({ ...common, initiator });
      opened.push(made);
      return made;
    };
    const disk = (initiator: string) => {
      const made = new EmulatedDisk({ ...common, initiator });
      opened.push(made);
      return made;
    };
    const disks = { a: disk('a'), b: disk('b') };
    const write: FenceLab['write'] = async (who) => {
      try {
        await disks[who].writeBlock(1, Buffer.from(who), AbortSignal.timeout(10_000));
        return 'good';
      } catch (error) {
        if (Object(error).code === 'RESERVATION_CONFLICT') {
          return 'reservation-conflict';
        }
        throw error;
      }
    };
    const cable = new Cable(address);
    opened.push(cable);
    const a = new EmulatedDevice({ address: await cable.open(), lun: '0', initiator: 'a' });
    opened.push(a);
    lab = { a, b: device('b'), write, strike: (fault) => cable.strike(fault), patienceMs: 100 };
  });

  afterAll(async () => {
    for (const each of opened) each.close();
    await server.stop();
  });

  it.each(FENCE_DEVICE_CONTRACT)('$name', async ({ run }) => {
    await blank(lab);
    await run(lab);
  });
});
