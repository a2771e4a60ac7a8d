/** Measures a network witness while many clusters use it. Each has two connections: one swaps, and one reads. */
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  admit,
  NetworkWitness,
} from '../../../../src/daemon/witness/io/network/network-witness.ts';
import { keyInSecret, keyText } from '../../../../src/daemon/witness/io/network/wire.ts';
import { assert, assertDefined } from '../../../../src/lib/assert.ts';

/** `rssMb` is the highest VmRSS under load, with Node's binary. */
export async function witnessFootprint(
  [program = '', ...args]: readonly string[],
  clusters: number,
  rounds: number,
) {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-witness-'));
  const options = ['--listen', '127.0.0.1:0', '--data-directory', directory];
  const child = spawn(program, [...args, ...options], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  const residentMb = (): number => {
    const [, kibibytes] = readFileSync(`/proc/${child.pid}/status`, 'utf8').split('VmRSS:');
    return Math.round(Number.parseInt(kibibytes ?? '', 10) * 0.01024) / 10;
  };
  try {
    const [, port, key = ''] =
      /:(\d+)\/(\S+)/.exec(String(await Promise.race([once(child.stdout, 'data'), ended]))) ?? [];
    const secret = assertDefined(
      keyInSecret(readFileSync(join(directory, 'secret'), 'utf8')),
      'key',
    );
    const pairs = [];
    for (let at = 0; at < clusters; at += 1) {
      const { privateKey } = generateKeyPairSync('ed25519');
      const members = () => ({ index: 1, keys: [keyText(privateKey)] });
      const node = {
        host: '127.0.0.1',
        port: Number(port),
        key,
        cluster: `c${at}`,
        privateKey,
        members,
      };
      await admit({ ...node, ...members(), privateKey: secret }, AbortSignal.timeout(60_000));
      pairs.push([new NetworkWitness(node), new NetworkWitness(node)] as const);
    }
    const text = (round: number): string => (round === 0 ? '' : String(round).padEnd(250, '.'));
    let rssMb = 0;
    for (let round = 0; round < rounds; round += 1) {
      for (const [leader, follower] of pairs) {
        const signal = AbortSignal.timeout(60_000);
        await leader.swap({ expected: text(round), next: text(round + 1) }, signal);
        assert((await follower.read(signal)) === text(round + 1), 'the swap is stored');
        rssMb = Math.max(rssMb, residentMb());
      }
    }
    return { rssMb };
  } finally {
    child.kill();
    await ended;
    rmSync(directory, { recursive: true });
  }
}
