/**
 * The greeting: the first frame of a connection, in both directions. Noise has already proven the peer's
 * key. The greeting checks that the cable leads where the configuration says, and that the two nodes can
 * work together. Both sides apply the same rules, so both report the same fault.
 */
import { z } from 'zod';
import { FEATURE_LEVEL, MINIMUM_LEVEL } from '../../cluster/level.ts';
import { encode } from '../../lib/codec.ts';
import { type Result, success } from '../../lib/result.ts';
import { counter, id } from '../../lib/schema.ts';
import { type MeshRefusal, read, refusal } from './codec.ts';

/** Every release must be able to read these fields of a first frame, so they never change. */
export const preamble = z.object({
  versions: z.object({ oldest: counter, newest: counter }),
  /** Sent to a removed node in place of a greeting. */
  removed: z.literal(true).optional(),
});

/** The protocol versions that a node understands. A rolling upgrade needs ranges that overlap. */
export type VersionRange = Readonly<z.infer<typeof preamble>['versions']>;
export const PROTOCOL_VERSIONS: VersionRange = { oldest: 1, newest: 1 };

const helloSchema = z.object({
  clusterId: id,
  node: id,
  interconnect: id,
  incarnation: counter,
  /** The incarnation of the receiver's node to which the sender already has this link. */
  linkedTo: counter.optional(),
  /** The version of Holdfast. */
  release: id.optional(),
  /** The highest feature level that the sender knows. A daemon of level 3 or below leaves it out. */
  level: counter.optional(),
});
export type Hello = Readonly<z.infer<typeof helloSchema>>;

export function encodeHello(hello: Hello, versions = PROTOCOL_VERSIONS): Uint8Array {
  return encode({ versions, level: FEATURE_LEVEL, ...hello });
}

export function encodeFarewell(versions: VersionRange): Uint8Array {
  return encode({ versions, removed: true });
}

/** `expected.node` is the member whose key the peer holds. Both sides speak `version` from now on. */
export function judgeHello(
  frame: Uint8Array,
  expected: Omit<Hello, 'incarnation'>,
  versions = PROTOCOL_VERSIONS,
): Result<Hello & { readonly version: number }, MeshRefusal> {
  const first = read(preamble, frame);
  if (!first.ok) return first;
  if (first.value.removed) {
    return refusal('REMOVED', `${expected.node} says that this node was removed`);
  }
  const version = commonVersion(first.value.versions, versions);
  if (!version.ok) return version;
  const hello = read(helloSchema, frame);
  if (!hello.ok) return hello;
  const { clusterId, node, interconnect } = hello.value;
  if (clusterId !== expected.clusterId) {
    return refusal('WRONG_CLUSTER', `it belongs to ${clusterId}`);
  }
  if (node !== expected.node) return refusal('WRONG_NODE', `the peer calls itself ${node}`);
  if (interconnect !== expected.interconnect) {
    return refusal('WRONG_INTERCONNECT', `the peer calls this interconnect ${interconnect}`);
  }
  if (isTooOld(hello.value)) {
    return refusal('RELEASE_TOO_OLD', 'it runs a release before 0.3.0');
  }
  return success({ ...hello.value, version: version.value });
}

/** Such a peer could neither read the entries of this release, nor lead by its rules. */
function isTooOld({ level, release = '' }: Hello): boolean {
  return level === undefined ? !release.startsWith('0.3.') : level < MINIMUM_LEVEL;
}

/**
 * A second daemon with a member's key must not take the link of the first. After a real restart the old
 * link closes within the detection time, and the next dial succeeds.
 */
export function refuseTwin(
  theirs: Hello,
  ours: Pick<Hello, 'incarnation' | 'linkedTo'>,
): Result<Hello, MeshRefusal> {
  if ((ours.linkedTo ?? theirs.incarnation) !== theirs.incarnation) {
    return refusal('DUPLICATE_NODE', 'another daemon with its key is connected already');
  }
  if ((theirs.linkedTo ?? ours.incarnation) !== ours.incarnation) {
    return refusal('DUPLICATE_NODE', 'it is connected to another daemon with the key of this node');
  }
  return success(theirs);
}

/** The newest version that both understand, or WRONG_VERSION with both ranges. */
export function commonVersion(
  theirs: VersionRange,
  ours: VersionRange,
): Result<number, MeshRefusal> {
  const newest = Math.min(theirs.newest, ours.newest);
  if (newest >= Math.max(theirs.oldest, ours.oldest)) return success(newest);
  return refusal('WRONG_VERSION', `it speaks ${rangeText(theirs)}, this node ${rangeText(ours)}`);
}

function rangeText({ oldest, newest }: VersionRange): string {
  return oldest === newest ? String(newest) : `${oldest} to ${newest}`;
}
