/** The network witness on loopback, with real files and real keys. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as allOf } from 'node:stream/consumers';
import { generateKeyPair } from '@libp2p/crypto/keys';
import { describe, expect, it, onTestFinished } from 'vitest';
import { testedAddress } from '../../../../src/cli/setup/witness.ts';
import {
  admit,
  NetworkWitness,
} from '../../../../src/daemon/witness/io/network/network-witness.ts';
import { startWitness } from '../../../../src/daemon/witness/io/network/server.ts';
import {
  keyInSecret,
  keyText,
  PROTOCOL,
  type Reply,
  signedLine,
} from '../../../../src/daemon/witness/io/network/wire.ts';
import { keysOf, openWitness } from '../../../../src/daemon/witness/io/open.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { type Identity, identityOf } from '../../../../src/mesh/identity.ts';
import { checkWitnessStore } from '../../../tools/contract/witness-store.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';

const host = '127.0.0.1';
const { signal } = new AbortController();
const anIdentity = async () => identityOf(await generateKeyPair('Ed25519'));
const [a, b, c] = [await anIdentity(), await anIdentity(), await anIdentity()];
const FIRST = { expected: '', next: 'first' };

function storeAt(
  address: string,
  identity: Identity,
  { members = [a, b], index = 1, clusterId = 'shop', mustMatch = false } = {},
) {
  const roster = () => ({ index, mustMatch, peerIds: members.map(({ peerId }) => peerId) });
  return openWitness(address, { clusterId, identity, roster });
}

/** It knows the cluster `shop` of a and b. */
async function aWitness(directory = mkdtempSync(join(tmpdir(), 'holdfast-witness-'))) {
  const clock = new VirtualClock();
  const witness = await startWitness({ host, port: 0, directory, maxClusters: 2 }, clock);
  onTestFinished(() =>
    witness.stop().then(() => rmSync(directory, { recursive: true, force: true })),
  );
  const privateKey = assertDefined(keyInSecret(readFileSync(witness.secretPath, 'utf8')), 'a key');
  const add = (cluster: string, members = [a, b], secret = privateKey) => {
    const keys = keysOf(members.map(({ peerId }) => peerId));
    return admit({ ...witness, host, cluster, keys, privateKey: secret }, signal);
  };
  await add('shop');
  const address = await testedAddress(`${host}:${witness.port}`);
  return { ...witness, directory, address, add, privateKey, clock };
}

/** A connection that has got the greeting, and a well-signed read of `shop` by an unknown key. */
async function aStranger(port: number) {
  const socket = connect(port, host).on('error', () => undefined);
  const greeting = String(await once(socket, 'data')).trim();
  const { privateKey } = generateKeyPairSync('ed25519');
  const key = keyText(privateKey);
  const request = {
    cluster: 'shop',
    key,
    nonce: '',
    members: { index: 1, keys: [key] },
    swap: null,
  };
  const closed = new Promise((resolve) => socket.on('close', resolve));
  return { socket, closed, line: `${signedLine(request, greeting, privateKey)}\n` };
}

describe('a network witness', () => {
  it('keeps the contract', async () => {
    const { address } = await aWitness();
    await checkWitnessStore(storeAt(address, a), storeAt(address, b));
  });

  it('keeps its key and one file for each cluster, up to its limit', async () => {
    const { add, address, directory, key, stop } = await aWitness();
    expect(await storeAt(address, a).swap(FIRST, signal)).toBe(true);
    await add('mail');
    await expect(add('third')).rejects.toThrow('--max-clusters');
    await expect(add('../outside')).rejects.toThrow('closed the connection');
    await stop();
    const again = await aWitness(directory);
    expect([again.key, await storeAt(again.address, b).read(signal)]).toEqual([key, 'first']);
    expect(readdirSync(directory).sort()).toEqual([
      'mail.json',
      'secret',
      'shop.json',
      'witness.key',
    ]);
  });

  it('gives an unknown peer no place, and no record to change', async () => {
    const { add, address, directory, secretPath } = await aWitness();
    const squatting = { members: [a, b, c], index: Number.MAX_SAFE_INTEGER };
    const mail = storeAt(address, c, { ...squatting, clusterId: 'mail' });
    await expect(mail.swap(FIRST, signal)).rejects.toThrow('WITNESS_NOT_ADMITTED');
    await expect(mail.read(signal)).rejects.toThrow('WITNESS_NOT_ADMITTED');
    const guess = generateKeyPairSync('ed25519').privateKey;
    await expect(add('mail', [c], guess)).rejects.toThrow('WITNESS_NOT_ADMITTED');
    await expect(storeAt(address, c, squatting).swap(FIRST, signal)).rejects.toThrow('other nodes');
    expect(await storeAt(address, a).read(signal)).toBe('');
    expect(readdirSync(directory)).not.toContain('mail.json');
    expect(statSync(secretPath).mode & 0o077).toBe(0);
  });

  it('opens no record to its secret', async () => {
    const { add, address, key, port, privateKey } = await aWitness();
    await storeAt(address, a).swap(FIRST, signal);
    await expect(add('shop', [a, b, c])).rejects.toThrow('other nodes');
    const members = () => ({ index: 9, keys: keysOf([a.peerId, b.peerId]) });
    const holder = new NetworkWitness({ host, port, key, cluster: 'shop', privateKey, members });
    expect(await holder.swap({ expected: 'first', next: 'forged' }, signal)).toBe(false);
    expect(await storeAt(address, a).read(signal)).toBe('first');
  });

  it('is refused by a leader if it lists a further key', async () => {
    const { add, address } = await aWitness();
    const mail = { clusterId: 'mail', mustMatch: true };
    await add('mail', [a, b, c]);
    await storeAt(address, c, { ...mail, members: [a, b, c], index: 2 ** 50 }).read(signal);
    await expect(storeAt(address, a, mail).read(signal)).rejects.toThrow('lists other members');
    expect(await storeAt(address, a, { mustMatch: true }).read(signal)).toBe('');
  });

  it('does not start with a damaged secret', async () => {
    const { directory, secretPath } = await aWitness();
    writeFileSync(secretPath, '');
    await expect(aWitness(directory)).rejects.toThrow('holds no secret');
  });

  it('answers a member before a crowd of unknown peers, and each stranger once', async () => {
    const { address, port } = await aWitness();
    const member = storeAt(address, a);
    await member.read(signal);
    const crowd = await Promise.all(Array.from({ length: 200 }, () => aStranger(port)));
    let answered = 0;
    for (const { socket, line } of crowd) socket.on('data', () => ++answered).write(line);
    await member.read(signal);
    expect(answered).toBeLessThan(crowd.length / 10);
    await Promise.all(crowd.map(({ closed }) => closed));
    expect(answered).toBe(crowd.length);
  });

  it('answers no request of a pipelined burst', async () => {
    const { address, port } = await aWitness();
    for (const count of [2, 20, 20_000]) {
      const { socket, closed, line } = await aStranger(port);
      let answered = 0;
      socket.on('data', () => ++answered).write(line.repeat(count));
      expect(await storeAt(address, a).read(signal)).toBe('');
      await closed;
      expect(answered).toBe(0);
    }
  });

  it('drops a silent stranger after ten seconds', async () => {
    const { port, clock } = await aWitness();
    const { socket, closed } = await aStranger(port);
    await clock.advance(10_000);
    await closed;
    expect(socket.readyState).toBe('closed');
  });

  it('drops the oldest silent stranger for a new connection', async () => {
    const { address, port } = await aWitness();
    const oldest = await aStranger(port);
    await Promise.all(Array.from({ length: 256 }, () => aStranger(port)));
    expect(await storeAt(address, a).read(signal)).toBe('');
    expect(oldest.socket.readyState).toBe('closed');
  });

  it('confirms no swap that it cannot write', async () => {
    const { address, directory } = await aWitness();
    await storeAt(address, a).read(signal);
    mkdirSync(join(directory, 'shop.json.new'));
    await expect(storeAt(address, a).swap(FIRST, signal)).rejects.toThrow('EISDIR');
    expect(await storeAt(address, b).read(signal)).toBe('');
  });

  it('answers only members, and learns new ones only from a member', async () => {
    const { address } = await aWitness();
    const later = { members: [a, c], index: 2 };
    await storeAt(address, a).swap(FIRST, signal);
    await expect(storeAt(address, c, later).read(signal)).rejects.toThrow('WITNESS_REFUSED');
    await storeAt(address, a, later).read(signal);
    await storeAt(address, a).read(signal);
    expect(await storeAt(address, c, later).read(signal)).toBe('first');
    await expect(storeAt(address, b, { index: 9 }).read(signal)).rejects.toThrow('WITNESS_REFUSED');
  });

  it('hangs up on garbage, and on a request from another connection', async () => {
    const { address, key, port } = await aWitness();
    const { privateKey } = generateKeyPairSync('ed25519');
    const own = keyText(privateKey);
    const request = {
      cluster: 'shop',
      key: own,
      nonce: '',
      members: { index: 1, keys: [own] },
      swap: FIRST,
    };
    const replayed = signedLine(request, `${PROTOCOL} ${key} earlier`, privateKey);
    for (const bytes of ['GET / HTTP/1.0\n', 'x null\n', 'x'.repeat(9_000), `${replayed}\n`]) {
      const socket = connect(port, host);
      socket.write(bytes);
      expect((await allOf(socket)).trim().split('\n')).toHaveLength(1);
    }
    expect(await storeAt(address, a).read(signal)).toBe('');
  });

  it('cannot be played by a program without its key', async () => {
    const { key, port } = await aWitness();
    await expect(storeAt(`${host}:${port}/${'A'.repeat(43)}`, a).read(signal)).rejects.toThrow(key);
    const impostor = createServer((socket) =>
      socket.resume().write(`${PROTOCOL} ${key} x\nAAAA {"swapped":true}\n`),
    );
    onTestFinished(() => void impostor.close());
    await once(
      impostor.on('connection', (socket) => socket.on('error', () => undefined)).listen(0, host),
      'listening',
    );
    const store = storeAt(`${host}:${(impostor.address() as AddressInfo).port}/${key}`, a);
    await expect(store.swap(FIRST, signal)).rejects.toThrow('its signature is wrong');
  });

  it('of a release before 0.1.0 is refused, with the advice to upgrade it', async () => {
    const { privateKey } = generateKeyPairSync('ed25519');
    const key = keyText(privateKey);
    const withoutMembers = { text: '', swapped: false } as Reply;
    const early = createServer((socket) => {
      socket.on('error', () => undefined).write(`${PROTOCOL} ${key} x\n`);
      socket.on('data', (asked) =>
        socket.write(`${signedLine(withoutMembers, String(asked).trim(), privateKey)}\n`),
      );
    });
    onTestFinished(() => void early.close());
    await once(early.listen(0, host), 'listening');
    const store = storeAt(`${host}:${(early.address() as AddressInfo).port}/${key}`, a);
    await expect(store.read(signal)).rejects.toThrow('upgrade holdfast-witness');
  });
});
