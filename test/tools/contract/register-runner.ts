/**
 * Registers a key on the sg node of a disk, for guests of the laboratory: `node register-runner.ts DEVICE`.
 * It prints `ready`, and then waits for a line on its standard input.
 */
import { once } from 'node:events';
import { ScsiPath } from '../../../src/fencing/devices/scsi/scsi-path.ts';
import { findBlockDevice, scsiGeneric } from '../../../src/linux/disk/block-device.ts';

const [path = ''] = process.argv.slice(2);
const node = await scsiGeneric(await findBlockDevice(path));
if (node === null) throw new Error(`${path} has no sg node`);
const disk = new ScsiPath({ path, node });
const command = { kind: 'register', path, current: 0n, key: 0x1234n, aptpl: false } as const;
process.stdout.write('ready\n');
await once(process.stdin, 'data');
process.stdin.destroy();
const { kind } = await disk.execute(command, AbortSignal.timeout(120_000));
await disk.close();
process.stdout.write(`${kind}\n`);
