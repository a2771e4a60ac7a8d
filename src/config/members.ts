/** Reads `interconnects:` and `members:`. Each member needs exactly one address on each interconnect. */

import { isIP } from 'node:net';
import type { Member } from '../cluster/definition.ts';
import type { Interconnect, NodeId } from '../lib/ids.ts';
import { isLoopback, isUnspecific, parseEndpoint } from '../resources/values.ts';
import type { Path } from './fault.ts';
import { fileSchema, memberSchema } from './schema.ts';
import { choice, listAt, readPart, textAt, valueAt } from './shape.ts';
import type { Source } from './source.ts';
import type { Uses } from './uses.ts';

/** The names of all members. Null if they are not known: then every name of a node is accepted. */
export type Nodes = readonly NodeId[] | null;

/** Returns null if the list has a fault, so that the fault is not reported again for each member. */
export function readInterconnects(source: Source, uses: Uses): readonly Interconnect[] | null {
  const path = ['interconnects'];
  const given = valueAt(source.value, 'interconnects');
  const names = fileSchema.shape.interconnects.safeParse(
    Array.isArray(given) ? given.map((_, at) => textAt(given, at)) : given,
  ).data;
  if (!names?.every((name, at) => uses.use('DUPLICATE_NAME', 'interconnect', name, [...path, at])))
    return null;
  const used = listAt(source.value, 'members').map((member) =>
    Object.keys(valueAt(member, 'addresses') ?? {})
      .toSorted()
      .join(', '),
  );
  const [common] = new Set(used).size === 1 && used.length > 1 ? used : [];
  if (names.length === 0) {
    source.error('TOO_FEW_INTERCONNECTS', path, 'the file names no interconnect');
  } else if (common && common !== names.toSorted().join(', ')) {
    const detail = `all members have their addresses on ${common}, but this list differs`;
    source.error('CONFIG_INVALID', path, detail, 'use the same names here and in `addresses:`');
  } else return names;
  return null;
}

/** Returns the members that could be read, and reports the others to `source`. */
export function readMembers(
  source: Source,
  uses: Uses,
  raw: readonly unknown[],
  interconnects: readonly Interconnect[] | null,
): readonly Member[] {
  const members = raw.flatMap((each, index): readonly Member[] => {
    const path = ['members', index];
    const read = readPart(source, path, each, memberSchema);
    if (read === null) return [];
    const { name: node, number, 'peer-id': peerId, addresses } = read;
    if (!uses.use('DUPLICATE_NAME', 'member', node, [...path, 'name'])) return [];
    uses.use('DUPLICATE_NAME', 'number', number, [...path, 'number']);
    uses.use('DUPLICATE_NAME', 'peer id', peerId, [...path, 'peer-id']);
    const member = { node, number, peerId, addresses };
    checkAddresses(source, uses, member, {
      path,
      interconnects: interconnects ?? Object.keys(addresses),
    });
    return [member];
  });
  warnOfVoters(source, raw.length);
  return members;
}

function checkAddresses(
  source: Source,
  uses: Uses,
  { node, addresses }: Member,
  { path, interconnects }: { path: Path; interconnects: readonly Interconnect[] },
): void {
  const missing = interconnects.filter((interconnect) => addresses[interconnect] === undefined);
  if (
    missing.length > 0 &&
    Object.keys(addresses).every((address) => interconnects.includes(address))
  ) {
    const detail = `${node} has no address on ${missing.join(', ')}`;
    source.error('CONFIG_INVALID', [...path, 'addresses'], detail, 'add it as "host:port"');
  }
  const hosts = new Set<string>();
  for (const [interconnect, address] of Object.entries(addresses)) {
    const at = [...path, 'addresses', interconnect];
    if (!interconnects.includes(interconnect)) {
      const detail = `no interconnect is called ${interconnect}`;
      source.errorAtKey(
        'CONFIG_UNKNOWN_KEY',
        at,
        detail,
        choice(interconnect, missing, 'remove it'),
      );
    }
    const parsed = parseEndpoint(address);
    if (parsed === null) continue;
    const { host, port } = parsed;
    if (isUnspecific(host)) {
      source.error('CONFIG_INVALID', at, `${host} names no machine`, `write ${node}'s own address`);
    }
    uses.use('DUPLICATE_ADDRESS', 'address', `${host} port ${port}`, at);
    if (isIP(host) === 0) {
      source.warn(at, `${host} is a name, so the interconnect depends on DNS`, 'use an IP address');
    }
    if (hosts.has(host) && !isLoopback(host)) {
      source.warn(at, `two interconnects use ${host}, so they fail together`, 'use two networks');
    }
    hosts.add(host);
  }
}

function warnOfVoters(source: Source, voters: number): void {
  // The cluster of an invited node may have a witness. `status` reports it if not.
  if (voters <= 2 && (valueAt(source.value, 'witness') || valueAt(source.value, 'invited'))) return;
  if (voters > 0 && voters < 3) {
    source.warn(
      ['members'],
      'fewer than three voters survive no failure',
      'use three members, or two and a witness',
    );
  } else if (voters % 2 === 0 && voters > 0) {
    const detail = `${voters} voters survive no more failures than ${voters - 1}`;
    source.warn(['members'], detail, 'use an odd number: after an even split, no side serves');
  }
}

/** Returns whether the node is a member. It reports each unknown name only once. */
export function checkNode(source: Source, path: Path, node: NodeId, nodes: Nodes): boolean {
  if (nodes === null || nodes.includes(node)) return true;
  const detail = `${node} is not a member of the cluster`;
  if (source.faults.some((fault) => fault.detail === detail)) return false;
  const remedy = `add that node first, or use one of: ${nodes.join(', ')}`;
  source[path.at(-1) === node ? 'errorAtKey' : 'error'](
    'NODE_NOT_IN_MEMBERS',
    path,
    detail,
    remedy,
  );
  return false;
}
