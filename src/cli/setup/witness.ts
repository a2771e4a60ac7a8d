/** The commands about a witness: run one, test a disk for one, and give a cluster one. */
import { parseWitnessAddress, usualWitness } from '../../cluster/witness-address.ts';
import { verifyWitnessDisk, type WitnessDisk } from '../../daemon/witness/io/disk/verify.ts';
import { witnessArgv } from '../../daemon/witness/io/network/argv.ts';
import { admit, askForKey } from '../../daemon/witness/io/network/network-witness.ts';
import { keyInSecret, SECRET } from '../../daemon/witness/io/network/wire.ts';
import { durationText } from '../../lib/duration.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { type CommandContext, printResult, stateOf, usage } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { receiveSecret } from './receive-token.ts';

const DISK_LIMIT_MS = 60_000;
const NETWORK_LIMIT_MS = 10_000;

type ServeOptions = Readonly<Record<'listen' | 'dataDirectory' | 'maxClusters', string>>;

/** Replaces this process, and so does not return. */
export async function serve(
  _: CommandContext,
  { listen, dataDirectory, maxClusters }: ServeOptions,
): Promise<ExitCode> {
  const options = [
    `--listen=${listen}`,
    `--data-directory=${dataDirectory}`,
    `--max-clusters=${maxClusters}`,
  ];
  // The daemon's large thread pool would only cost memory.
  process.execve?.(process.execPath, [...witnessArgv(), ...options], {
    ...process.env,
    UV_THREADPOOL_SIZE: '4',
  });
  return EXIT.notStarted;
}

export async function use(context: CommandContext, text: string): Promise<ExitCode> {
  const address = await testedAddress(text);
  const order = () => context.client.call('setWitness', { address });
  const answer = await order().catch(async (error: unknown) => {
    if (!hasCode(error, 'WITNESS_NOT_ADMITTED')) throw error;
    const { clusterId, members } = await stateOf(context);
    if (clusterId === null) throw new HoldfastError('NO_CLUSTER');
    const peerIds = Object.values(members).map(({ member }) => member.peerId);
    await admitCluster(context, address, { clusterId, peerIds });
    return await order();
  });
  return printResult(context, answer, [
    `The witness is ${address}.`,
    'It votes while exactly two servers vote. `holdfast status` shows its state.',
  ]);
}

export async function remove(context: CommandContext): Promise<ExitCode> {
  const answer = await context.client.call('setWitness', { address: null });
  return printResult(context, answer, [
    'The witness stops voting as soon as the servers have a majority without it.',
    'Two servers without a witness survive no failure.',
  ]);
}

/** `holdfast disk verify --witness`. */
export async function verifyWitness(context: CommandContext, disk: string): Promise<ExitCode> {
  const found = await testDisk(disk.replace(/^disk:/, ''));
  return printResult(context, { ok: true, protocol: 'compare-and-write', ...found }, [
    `${disk} through ${found.paths.join(', ')}`,
    found.hasRecord ? 'It holds the record of a cluster.' : 'It is blank.',
    `COMPARE AND WRITE had exactly one winner in each of ${found.races} races.`,
    `The slowest race took ${durationText(found.slowestMs)}.`,
    'This disk can be a witness.',
  ]);
}

/**
 * Tries the witness from this machine. Returns its address, with the key of a network witness.
 * @throws HoldfastError USAGE, DISK_NOT_FOUND, WITNESS_*
 */
export async function testedAddress(
  written: string,
  { mustBeBlank = false } = {},
): Promise<string> {
  const text = usualWitness(written);
  const address = parseWitnessAddress(text);
  if (address === null) {
    throw usage(`a witness is disk:IDENTITY or HOST:PORT, not ${text}`);
  }
  if (address.kind === 'disk') {
    const { hasRecord } = await testDisk(address.disk);
    if (!(hasRecord && mustBeBlank)) return text;
    throw new HoldfastError('WITNESS_FOREIGN', { detail: 'it holds the record of a cluster' });
  }
  const key = await askForKey(address, AbortSignal.timeout(NETWORK_LIMIT_MS));
  if (address.key === null) return `${text}/${key}`;
  if (address.key === key) return text;
  throw new HoldfastError('WITNESS_REFUSED', { detail: `it has the key ${key}` });
}

/**
 * Asks for the secret of a network witness, and makes the cluster known there. The secret is not stored. A disk needs
 * no admission. `text` comes from `testedAddress`.
 * @throws HoldfastError WITNESS_NOT_ADMITTED without the right secret, WITNESS_REFUSED, WITNESS_UNREACHABLE
 */
export async function admitCluster(
  context: CommandContext,
  text: string,
  { clusterId, peerIds }: { readonly clusterId: string; readonly peerIds: readonly string[] },
): Promise<void> {
  const address = parseWitnessAddress(text);
  if (address?.kind !== 'network') return;
  const privateKey = keyInSecret((await receiveSecret(context, "witness's secret", SECRET)) ?? '');
  if (privateKey === null)
    throw new HoldfastError('WITNESS_NOT_ADMITTED', { detail: 'no secret came on stdin' });
  const { keysOf } = await import('../../daemon/witness/io/open.ts');
  const request = { ...address, cluster: clusterId, privateKey, keys: keysOf(peerIds) };
  await admit(request, AbortSignal.timeout(NETWORK_LIMIT_MS));
}

async function testDisk(disk: string): Promise<WitnessDisk> {
  const signal = AbortSignal.timeout(DISK_LIMIT_MS);
  return await verifyWitnessDisk(disk, signal).catch((cause: unknown) => {
    if (!signal.aborted) throw cause;
    throw new HoldfastError(
      'WITNESS_UNREACHABLE',
      { detail: 'the test did not end in time' },
      { cause },
    );
  });
}
