/**
 * Finds the storage that each resource uses, so that the import never separates the two.
 *
 * A mandatory colocation is only the plainest sign. Many clusters rely on an order, on a score, or on luck. So a
 * resource also uses the storage that any other tie leads to, or whose path it names. A wrong guess costs a group that
 * is too large, or a blank to delete. The opposite mistake starts an application on an empty local directory.
 */
import { posix } from 'node:path';
import { isSingle, type Primitive } from './cib.ts';
import type { Link } from './constraints.ts';
import { drbdVolumeOf } from './drbd.ts';
import { logicalVolumeOf } from './stack.ts';
import { adviceFor, isDrbd, isReplicatedPostgres, typeOf } from './unsupported.ts';

export type Use = { readonly user: Primitive; readonly storage: Primitive };

/** The primitives that Pacemaker is sure to keep on one node. */
type Block = readonly Primitive[];

const STORAGE_AGENT =
  /drbd|filesystem|lvm|raid|zfs|zpool|crypt|luks|rbd|ceph|lustre|evms|^iscsi$|^sfex$|persist$|\.(auto)?mount$/i;
const NETWORK_AGENT = /^(IP(v6|src)?addr2?|Route|portblock|SendArp|VIPArip|iface-\w+)$/;
const BLOCK_DEVICE = /^\/dev\/(?!null|zero|std|fd\/|shm|tty|log|u?random|watchdog)/;

/** An unknown agent counts as storage if it replicates, or if it names a block device. */
export function isStorage(primitive: Primitive): boolean {
  if (isReplicatedPostgres(primitive)) return false;
  return (
    primitive.within === 'promotable' ||
    STORAGE_AGENT.test(typeOf(primitive)) ||
    Object.values(primitive.parameters).some((value) => BLOCK_DEVICE.test(value))
  );
}

export const holdsData = (primitive: Primitive): boolean =>
  isStorage(primitive) || isReplicatedPostgres(primitive);

export const isApplication = (primitive: Primitive): boolean =>
  !isStorage(primitive) && !NETWORK_AGENT.test(typeOf(primitive)) && adviceFor(primitive) === null;

/** Each primitive of `links` must be in one of `blocks`. */
export function usesOfStorage(blocks: readonly Block[], links: readonly Link[]): readonly Use[] {
  const search = new Search(blocks);
  for (const use of usesByPath(blocks)) search.add(use);
  for (const link of links) search.follow(link);
  return search.finish();
}

type Facts = {
  /** The highest layer of its own data. */
  readonly data: Primitive | undefined;
  /** Without an application of its own, its storage can only be there for the resources that wait for it. */
  readonly isBare: boolean;
  /** The storage of other blocks that it uses. */
  readonly borrowed: Set<Primitive>;
  /** They use whatever it has borrowed. */
  readonly followers: Primitive[];
};

class Search {
  readonly #facts = new Map<Primitive, Facts>();
  readonly #uses: Use[] = [];

  constructor(blocks: readonly Block[]) {
    for (const block of blocks) {
      const facts: Facts = {
        data: block.findLast(holdsData),
        isBare: !block.some(isApplication),
        borrowed: new Set(),
        followers: [],
      };
      for (const primitive of block) this.#facts.set(primitive, facts);
    }
  }

  add(use: Use): void {
    this.#facts.get(use.user)?.borrowed.add(use.storage);
    this.#uses.push(use);
  }

  follow({ kind, dependents, providers }: Link): void {
    if (kind === 'apart') return;
    const isColocation = kind !== 'order' && kind !== 'loose-order';
    const cross = (users: Block, others: Block) => {
      const lastOfEach = this.#byBlock(others).map((members) => members.at(-1));
      for (const members of this.#byBlock(users)) {
        const user = members.find((member) => !isStorage(member)) ?? members[0];
        for (const provider of lastOfEach)
          if (user && provider) this.#tie(user, provider, isColocation);
      }
    };
    cross(dependents, providers);
    // People write a colocation either way round. But a clone runs everywhere, whatever is placed beside it.
    if (isColocation && kind !== 'unpromoted') cross(providers.filter(isSingle), dependents);
  }

  /** Hands each use on along the chains. The loop also visits the uses that it adds. */
  finish(): readonly Use[] {
    for (const { user, storage } of this.#uses) {
      const { data, followers = [] } = this.#facts.get(user) ?? {};
      if (data !== undefined) continue;
      for (const follower of followers) {
        if (!this.#facts.get(follower)?.borrowed.has(storage))
          this.add({ user: follower, storage });
      }
    }
    return this.#uses;
  }

  #byBlock(primitives: Block): readonly Block[] {
    return [...Map.groupBy(primitives, (primitive) => this.#facts.get(primitive)).values()];
  }

  /** An order after another application with its own storage waits only for a service, which may run elsewhere. */
  #tie(user: Primitive, provider: Primitive, isColocation: boolean): void {
    const [own, other] = [this.#facts.get(user), this.#facts.get(provider)];
    if (own === undefined || other === undefined || own === other) return;
    if (other.data === undefined) {
      other.followers.push(user);
      return;
    }
    const namesStorage = isStorage(provider) && !isStorage(user);
    const staysBeside = isColocation && (own.data === undefined || !isSingle(provider));
    if (other.isBare || namesStorage || staysBeside)
      this.add({ user, storage: holdsData(provider) ? provider : other.data });
  }
}

const ANY_DRBD = 'drbd';

/** A parameter names a path on a mount, a logical volume of a volume group, or a volume of a DRBD resource. */
function usesByPath(blocks: readonly Block[]): readonly Use[] {
  const offers = Map.groupBy(blocks.flat(), offerOf);
  // A device such as /dev/drbd0 does not name its resource, which is clear only if the cluster has just one.
  const drbds = blocks.flat().filter(isDrbd);
  if (drbds.length === 1) offers.set(ANY_DRBD, drbds);
  return blocks.flatMap((block) => {
    const own = Map.groupBy(block, offerOf);
    return block.flatMap((user) =>
      pathsOf(user).flatMap((path) => {
        const offer = offersAround(path).find((each) => each !== offerOf(user) && offers.has(each));
        if (offer === undefined) return [];
        return (own.get(offer) ?? offers.get(offer) ?? []).map((storage) => ({ user, storage }));
      }),
    );
  });
}

function offerOf(primitive: Primitive): string | null {
  const { directory, volgrpname, vgname = volgrpname, drbd_resource } = primitive.parameters;
  if (isDrbd(primitive)) return `drbd ${drbd_resource}`;
  if (typeOf(primitive).startsWith('LVM')) return `lvm ${vgname}`;
  if (typeOf(primitive) !== 'Filesystem' || directory === undefined) return null;
  return posix.resolve('/', directory);
}

/** Paths also stand inside options, such as `--data=/srv/db`. That in `server:/srv` belongs to another machine. */
function pathsOf({ parameters }: Primitive): readonly string[] {
  return Object.values(parameters).flatMap(
    (value) => value.match(/(?<=^|[\s=,"'])\/[^\s,"']{1,4096}/g) ?? [],
  );
}

/** The nearest comes first. */
function offersAround(path: string): readonly string[] {
  const [volume, logical] = [drbdVolumeOf(path), logicalVolumeOf(path)];
  if (volume !== null)
    return [volume.resource === undefined ? ANY_DRBD : `drbd ${volume.resource}`];
  if (logical !== null) return [`lvm ${logical.group}`];
  const around: string[] = [];
  for (let at = posix.resolve(path); at !== '/'; at = posix.dirname(at)) around.push(at);
  return around;
}
