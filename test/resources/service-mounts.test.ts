/** The options that a mount takes for an nginx whose settings it cannot read. */
import { expect, it } from 'vitest';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { precautionsFor } from '../../src/resources/service-mounts.ts';
import { resource } from './support/definitions.ts';

const mount = (name: string, more = {}) =>
  resource('filesystem', { directory: `/${name}`, ...more }, { name });
const on = (name: string, type: string) => resource(type, { directory: `/${name}/${type}` });
const [DATA, OTHER, NGINX] = [mount('data'), mount('other'), on('data', 'nginx')];
const BIND = resource('bind', { directory: '/bound', filesystem: 'data' });

/** Each resource needs those before it, as in a file. */
const inOrder = (list: readonly ResourceDefinition[]) =>
  list.map((next, at) => ({ ...next, needs: list.slice(0, at).map(({ name }) => name) }));

it.each([
  ['nginx alone', [DATA, NGINX], 'sync', 'sync'],
  ['nginx behind a bind mount', [DATA, BIND, on('bound', 'nginx')], 'sync', 'sync'],
  ['a database on another disk', [DATA, OTHER, on('other', 'postgresql'), NGINX], 'sync', 'sync'],
  ['a database beside nginx', [DATA, on('data', 'postgresql'), NGINX], '', 'wsync'],
  ['a database behind a bind mount', [DATA, BIND, on('bound', 'postgresql'), NGINX], '', 'wsync'],
  ['an application beside nginx', [DATA, NGINX, resource('application', {})], '', 'wsync'],
  ['the option async', [mount('data', { options: ['async'] }), NGINX], '', 'wsync'],
  ['a further disk of nginx', [DATA, OTHER, on('other', 'nginx')], '', 'wsync'],
  ["a database's own disk", [DATA, OTHER, on('data', 'postgresql'), on('other', 'nginx')], '', ''],
  ['no nginx', [DATA, on('data', 'redis')], '', ''],
])('%s', (_, list, ofExt4, ofXfs) => {
  const options = (fstype: string) => precautionsFor(inOrder(list), 'data', fstype).join();
  expect(['ext4', 'xfs', 'btrfs'].map(options)).toEqual([ofExt4, ofXfs, '']);
});
