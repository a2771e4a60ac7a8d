/** The commands that bring nodes in: what an operator types, reads, and gets for a status. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { loadConfig } from '../../../src/config/load.ts';
import { HoldfastError, type Problem } from '../../../src/lib/error.ts';
import { success } from '../../../src/lib/result.ts';
import { parseAddress } from '../../../src/mesh/address.ts';
import { type Identity, loadOrCreateIdentity } from '../../../src/mesh/identity.ts';
import { Endpoint } from '../../../src/mesh/libp2p/endpoint.ts';
import { FramedStream } from '../../../src/mesh/libp2p/framed-stream.ts';
import {
  encodeReply,
  type JoinGrant,
  MAX_REQUEST_BYTES,
  readRequest,
} from '../../../src/mesh/wire/join-protocol.ts';
import { encodeToken, type JoinToken, oneTimeKey } from '../../../src/mesh/wire/join-token.ts';
import { INVITATION, TOKEN } from '../../operator/server/fake-daemon.ts';
import { freeEndpoints } from '../../tools/demo/loopback.ts';
import { answeringDaemon } from '../answering.ts';
import { holdfast, LAUNCHER } from '../holdfast.ts';

const HOUR_MS = 3_600_000;

const here = answeringDaemon();

const ask = (...args: string[]) => holdfast([...args, '--socket', here.socket]);

describe('an invitation', () => {
  it.each([
    [[], { node: null, role: 'voter', lifetimeMs: HOUR_MS }],
    [['--node', 'node4'], { node: 'node4', role: 'voter', lifetimeMs: HOUR_MS }],
    [['--learner', '--expires', '30min'], { node: null, role: 'learner', lifetimeMs: HOUR_MS / 2 }],
  ])('%j is asked for, and its token stands alone on the first line', async (words, request) => {
    const { code, stdout, stderr } = await ask('invite', ...words);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(stdout.split('\n')[0]).toBe(TOKEN);
    expect(stdout).toContain(`holdfast invite --revoke ${INVITATION.peerId}`);
    expect(here.daemon.asked).toEqual([['invite', request, expect.any(String)]]);
  });

  it('is one line of JSON where that is wanted', async () => {
    const { stdout } = await ask('invite', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ data: { token: TOKEN, usedBy: null } });
  });

  it('is listed, open and used', async () => {
    const { code, stdout } = await ask('invite', '--list');
    expect(code).toBe(0);
    expect(stdout).toMatch(/any name +voter +open/);
    expect(stdout).toMatch(/node5 +voter +used by node5/);
    expect(here.daemon.asked).toEqual([['invitations']]);
  });

  it('is taken back', async () => {
    const { code, stdout } = await ask('invite', '--revoke', INVITATION.peerId);
    expect({ code, stdout }).toMatchObject({ code: 0 });
    expect(here.daemon.asked).toEqual([
      ['revokeInvitation', { peer: INVITATION.peerId }, expect.any(String)],
    ]);
  });

  it.each([['soon'], ['0s'], ['-1h']])('that lasts %s is no invitation', async (expires) => {
    const { code } = await ask('invite', `--expires=${expires}`);
    expect(code).toBe(2);
    expect(here.daemon.asked).toEqual([]);
  });

  it('that lasts for a month is refused by the daemon', async () => {
    const { code, stdout } = await ask('invite', '--expires', '500h', '--json');
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject({ problem: { code: 'BAD_REQUEST' } });
  });

  it('that is refused by the cluster says why', async () => {
    here.daemon.refusal = new HoldfastError('TOO_MANY_INVITATIONS');
    const { code, stderr } = await ask('invite');
    expect(code).toBe(1);
    expect(stderr).toContain('TOO_MANY_INVITATIONS');
  });
});

describe('joining', () => {
  let token = '';
  let signer: Identity;
  let member = '';
  let own: readonly string[] = [];
  let environment: Readonly<Record<string, string>> = {};

  beforeEach(async () => {
    environment = {};
    const [first = '', ...others] = freeEndpoints(3);
    member = first;
    own = ['lan-a', 'lan-b'].flatMap((over, i) => ['--address', `${over}=${others[i]}`]);
    signer = await loadOrCreateIdentity(join(here.directory, 'signer'));
    const forged: JoinToken = {
      clusterId: 'lab',
      seed: (await oneTimeKey()).seed,
      node: null,
      role: 'voter',
      expiresAtMs: Date.now() + HOUR_MS,
      peers: [{ node: 'n1', peerId: signer.peerId, addresses: { 'lan-a': member } }],
    };
    token = await encodeToken(forged, signer);
  });

  const data = () => join(here.directory, 'new');
  const joining = (...more: string[]) =>
    holdfast(['join', '--data-directory', data(), '--json', ...more], environment, `${token}\n`);
  const problemOf = ({ stdout }: { readonly stdout: string }): Problem =>
    JSON.parse(stdout).problem;
  const codeOf = (ended: { readonly stdout: string }): string => problemOf(ended).code;

  it('where no member can be reached may work in a moment', async () => {
    const ended = await joining('--node', 'n4', ...own);
    expect(ended.code).toBe(6);
    expect(codeOf(ended)).toBe('JOIN_UNREACHABLE');
    expect(readdirSync(data())).toEqual(['identity.key']);
  });

  it.each([
    ['without a name', ['--address', 'lan-a=127.0.0.1:7400'], 2, 'USAGE'],
    ['without an address', ['--node', 'n4'], 2, 'USAGE'],
    ['with no address', ['--node', 'n4', '--address', 'lan-a'], 1, 'ADDRESS_INVALID'],
    ['with anybody', ['--node', 'n4', '--address', 'lan-a=0.0.0.0:1'], 1, 'ADDRESS_INVALID'],
    [
      'with one interconnect twice',
      ['--node', 'n4', '--address', 'lan-a=127.0.0.1:1', '--address', 'lan-a=127.0.0.1:2'],
      5,
      'DUPLICATE_NAME',
    ],
  ])('%s is refused before anybody is asked, and makes nothing', async (_, more, code, problem) => {
    const ended = await joining(...more);
    expect(ended.code).toBe(code);
    expect(codeOf(ended)).toBe(problem);
    expect(readdirSync(here.directory)).not.toContain('new');
  });

  it('never takes the place of a configuration', async () => {
    const path = join(here.directory, 'mine.yaml');
    writeFileSync(path, 'mine');
    expect(codeOf(await joining('--node', 'n4', ...own, '--config', path))).toBe('CONFIG_EXISTS');
  });

  describe('with a token that other users can read', () => {
    it('is refused, and says how to take the invitation back', async () => {
      const { code, stderr } = await holdfast(['join', token, '--node', 'n4']);
      expect(code).toBe(2);
      expect(stderr).toContain('TOKEN_EXPOSED');
      expect(stderr).toMatch(/holdfast invite --revoke 12D3KooW\w+/);
      expect(stderr).not.toContain(token);
    });

    it('is another mistake than a word too many', async () => {
      expect(codeOf(await joining('n4'))).toBe('USAGE');
    });
  });

  it('finds the token among all that `invite` prints', async () => {
    const { stdout } = await ask('invite');
    token = `Welcome to n1\n${stdout.replace(TOKEN, token)}`;
    expect(codeOf(await joining('--node', 'n4', ...own))).toBe('JOIN_UNREACHABLE');
  });

  it('without a token in the pipe says so', async () => {
    token = '';
    expect(codeOf(await joining('--node', 'n4', ...own))).toBe('TOKEN_GARBLED');
  });

  it('asks on a terminal, and does not show what is pasted', async () => {
    const command = [process.execPath, LAUNCHER, 'join', '--node', 'n4', ...own];
    const line = [...command, '--data-directory', data()].join(' ');
    const terminal = spawn('script', ['-qec', line, '-E', 'always', '/dev/null']);
    let seen = '';
    terminal.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      if (!seen.includes('token') && (seen + chunk).includes('token')) {
        terminal.stdin.write(`${token}\r`);
      }
      seen += chunk;
    });
    const status = await new Promise((resolve, reject) => {
      terminal.once('error', reject);
      terminal.once('close', resolve);
    });
    expect(seen).toContain('JOIN_UNREACHABLE');
    expect(seen).not.toContain(token.slice(0, 16));
    expect(status).toBe(6);
  });

  describe('is refused before a member is asked', () => {
    const refusedWith = async (code: string, ...more: string[]) => {
      const member = await answering(() => undefined);
      try {
        expect(codeOf(await joining('--node', 'n4', ...own, ...more))).toBe(code);
        expect(member.asked()).toBe(0);
      } finally {
        await member.stop();
      }
    };

    it('where the configuration cannot be written', async () => {
      const file = join(here.directory, 'file');
      writeFileSync(file, '');
      await refusedWith('CONFIG_UNWRITABLE', '--config', join(file, 'holdfast.yaml'));
    });

    it('where a link that leads nowhere has its place', async () => {
      const link = join(here.directory, 'link');
      symlinkSync('nowhere', link);
      await refusedWith('CONFIG_EXISTS', '--config', link);
    });

    it('where the socket would have no directory', async () => {
      const socket = join(here.directory, 'not', 'there', 'sock');
      await refusedWith('SOCKET_UNUSABLE', '--socket', socket);
    });

    it('where something else listens on its address', async () => {
      const [, word = ''] = own;
      const [host, port] = word.replace('lan-a=', '').split(':');
      const other = createServer().listen(Number(port), host);
      await once(other, 'listening');
      try {
        await refusedWith('PORT_IN_USE');
      } finally {
        other.close();
      }
    });

    it('where there is no service to start', async () => {
      const systemctl = '#!/bin/sh\necho "Unit holdfast.service not found" >&2; exit 4\n';
      writeFileSync(join(here.directory, 'systemctl'), systemctl, { mode: 0o755 });
      environment = { PATH: `${here.directory}:${process.env['PATH']}` };
      await refusedWith('UNIT_NOT_FOUND', '--start', '--config', join(data(), 'holdfast.yaml'));
    });

    it('where the address is that of another machine', async () => {
      own = [...own.slice(0, 2), '--address', 'lan-b=192.0.2.1:7400'];
      await refusedWith('ADDRESS_NOT_LOCAL');
    });
  });

  it('makes the directory of its configuration', async () => {
    const member = await answering(() => undefined);
    const path = join(here.directory, 'etc', 'holdfast', 'holdfast.yaml');
    const joined = await joining('--node', 'n4', ...own, '--config', path);
    await member.stop();
    expect(joined.code, joined.stdout).toBe(0);
    expect(statSync(join(path, '..')).mode & 0o777).toBe(0o755);
    expect(readdirSync(join(path, '..'))).toEqual(['holdfast.yaml']);
  });

  it('with --replace keeps the data directory and the socket of the old file', async () => {
    const member = await answering(() => undefined);
    const [path, socketPath] = [join(here.directory, 'old.yaml'), join(here.directory, 'old.sock')];
    await joining('--node', 'n4', ...own, '--config', path, '--socket', socketPath);
    const words = ['join', '--replace', 'n4', ...own, '--config', path];
    const { code, stderr } = await holdfast(words, environment, `${token}\n`);
    await member.stop();
    expect(code, stderr).toBe(0);
    expect(await loadConfig(path)).toMatchObject({ dataDirectory: data(), socketPath });
    expect(readdirSync(data()).join()).toContain('replaced-');
  });

  it('that fails after the admission is finished by the same command and token', async () => {
    const etc = join(here.directory, 'etc');
    const member = await answering(() => {
      rmSync(etc, { recursive: true });
      writeFileSync(etc, '');
    });
    const words = ['--node', 'n4', ...own, '--config', join(etc, 'holdfast.yaml')];
    const failed = problemOf(await joining(...words));
    expect(failed.code).toBe('CONFIG_UNWRITABLE');
    expect(failed.context).toMatchObject({
      token,
      admitted: expect.stringContaining('member remove n4'),
    });
    await member.stop();
    rmSync(etc);
    const again = await answering(() => undefined);
    expect((await joining(...words)).code).toBe(0);
    await again.stop();
  });

  /** A member that admits every node; `admitted` is called before it answers. */
  async function answering(admitted: () => void) {
    let asked = 0;
    const members = [
      { node: 'n1', number: 1, peerId: signer.peerId, addresses: endpointsOf(member, 1) },
    ];
    const endpoint = new Endpoint({
      identity: signer,
      over: 'lan-a',
      address: parseAddress(member),
      connectTimeoutMs: 5_000,
      admits: () => true,
      onInbound: () => undefined,
      onStream: () => undefined,
      onJoin: (stream) => {
        const answer = (frame: Uint8Array): void => {
          const request = readRequest(frame);
          if (!request.ok) throw new Error('no request');
          asked += 1;
          admitted();
          const { node, peerId, addresses } = request.value;
          const grant: JoinGrant = {
            clusterId: 'lab',
            node,
            number: 4,
            timeouts: { detectionMs: 100, leaseMs: 6_000 },
            interconnects: ['lan-a', 'lan-b'],
            members: [...members, { node, number: 4, peerId, addresses }],
          };
          lane.send(encodeReply(success(grant)));
        };
        const lane = new FramedStream(stream);
        void lane.read(MAX_REQUEST_BYTES, answer);
      },
    });
    await endpoint.start();
    return { asked: () => asked, stop: () => endpoint.stop() };
  }
});

function endpointsOf(first: string, other: number): Readonly<Record<string, string>> {
  return { 'lan-a': first, 'lan-b': first.replace(/:\d+$/, `:${other}`) };
}
