/** A private Podman, Docker or containerd, and a registry on loopback. They change no network of the host. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { until } from '../../tools/until.ts';

export type EngineName = 'podman' | 'docker' | 'containerd';

/** Points the engine's client at `directory` through this process's environment. Returns the daemon, if any. */
export async function startEngine(
  engine: EngineName,
  directory: string,
): Promise<ChildProcess | null> {
  const file = (name: string, ...lines: string[]): string => {
    writeFileSync(join(directory, name), lines.join('\n'));
    return join(directory, name);
  };
  const [socket, data, state] = ['socket', 'data', 'state'].map((name) => join(directory, name));
  Object.assign(process.env, {
    DOCKER_HOST: `unix://${socket}`,
    CONTAINERD_ADDRESS: socket,
    CONTAINERS_CONF: file(
      'containers.conf',
      '[containers]',
      'default_ulimits=["nofile=1024:1024","nproc=1024:1024"]',
      '[engine]',
      'runtime="runc"',
      'events_logger="none"',
      'lock_type="file"',
      `tmp_dir="${state}/tmp"`,
    ),
    CONTAINERS_STORAGE_CONF: file(
      'storage.conf',
      '[storage]',
      'driver="vfs"',
      `graphroot="${data}"`,
      `runroot="${state}"`,
    ),
    CONTAINERS_REGISTRIES_CONF: file(
      'registries.conf',
      '[[registry]]',
      'location="localhost"',
      'insecure=true',
    ),
  });
  if (engine === 'podman') return null;
  const daemon =
    engine === 'docker'
      ? `dockerd -H unix://${socket} --data-root ${data} --exec-root ${state} -p ${state}.pid -s vfs ` +
        '--bridge=none --iptables=false --ip-forward=false'
      : `containerd -a ${socket} --root ${data} --state ${state} ` +
        `-c ${file('containerd.toml', 'disabled_plugins=["cri","opt"]')}`;
  // With `--bridge=none`, dockerd deletes the bridge docker0 of its network. So it must not see the host's.
  const namespaces = engine === 'docker' ? ['--mount', '--net'] : ['--mount'];
  const argv = ['--pdeathsig', 'TERM', 'unshare', ...namespaces, ...daemon.split(' ')];
  const child = spawn('setpriv', argv, { stdio: 'ignore' });
  const client = engine === 'docker' ? 'docker' : 'ctr';
  await until(() => spawnSync(client, ['version']).status === 0, { what: `${engine} answers` });
  return child;
}

/** Sends its parent a socket that listens on the loopback of this process's network. */
const LISTEN = `require('node:child_process').execFileSync('ip', ['link', 'set', 'lo', 'up']);
const server = require('node:net').createServer();
server.listen(0, '127.0.0.1', () => process.send('listens', server, () => server.close()));`;

/**
 * Offers the present files of `busyboxImage` under every tag, and earlier ones by their digests.
 * Reference: OCI Distribution Specification, "Pull".
 *
 * @param besidePid listens in the network of this process, and not in ours
 */
export async function startRegistry(directory: string, besidePid?: number): Promise<Server> {
  const blobs = new Map<string, Buffer>();
  const describe = (type: string, bytes: Buffer) => {
    const digest = `sha256:${hash('sha256', bytes)}`;
    blobs.set(digest, bytes);
    return { mediaType: `application/vnd.oci.image.${type}`, digest, size: bytes.length };
  };
  const publish = () => {
    const config = describe('config.v1+json', readFileSync(join(directory, 'config.json')));
    const layers = [describe('layer.v1.tar', readFileSync(join(directory, 'layer.tar')))];
    const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, config, layers }));
    return describe('manifest.v1+json', manifest);
  };
  const server = createServer(({ url = '' }, response) => {
    const { mediaType, digest } = publish();
    const wanted = url.split('/').at(-1) ?? '';
    const body = blobs.get(wanted.startsWith('sha256:') ? wanted : digest);
    if (body === undefined || url.includes('unknown')) return response.writeHead(404).end();
    const headers = { 'content-type': mediaType, 'content-length': body.length };
    return response.writeHead(200, headers).end(body);
  });
  if (besidePid === undefined) server.listen(0, '127.0.0.1');
  else {
    const argv = ['--target', String(besidePid), '--net', process.execPath, '--eval', LISTEN];
    const child = spawn('nsenter', argv, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    const [, socket] = await once(child, 'message');
    server.listen(socket);
  }
  await once(server, 'listening');
  return server;
}
