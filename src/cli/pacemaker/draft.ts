/** One attempt to write the groups of a cluster. It remembers which primitives each part came from. */
import type { Path } from '../../config/fault.ts';
import { classOf } from '../../resources/manifests.ts';
import type { Cib, Primitive } from './cib.ts';
import type { Constraint } from './constraints.ts';
import { type FenceEntry, fenceEntries } from './fence-devices.ts';
import { Layout } from './layout.ts';
import { ordered, withAddressesInPlace } from './order.ts';
import { capacityOf, type Locations, limitsOf, placementOf, rankedNodes } from './policy.ts';
import type { Translation } from './resources.ts';
import { diskOf, disksOf, sampleIdentity } from './stack.ts';
import { holdsData, isStorage, type Use } from './storage.ts';
import { nameOf, type Unit, type Units } from './units.ts';
import { DISK_FENCE, type Note, typeOf } from './unsupported.ts';
import {
  Blank,
  nameFor,
  unlessEmpty,
  type WrittenFile,
  type WrittenGroup,
  type WrittenResource,
} from './written.ts';

const POWER = 'power-fence';

export type DraftInput = {
  readonly cib: Cib;
  readonly constraints: readonly Constraint[];
  readonly locations: Locations;
  readonly units: Units;
  readonly translations: ReadonlyMap<Primitive, Translation>;
  readonly fenceDevices: readonly Primitive[];
};

/** A fence by reservations, its disks that no resource yields, and whether only one group can use them. */
type DiskFence = {
  readonly id: string;
  readonly left: readonly WrittenResource[];
  readonly isClear: boolean;
};

export class Draft {
  readonly file: WrittenFile;
  readonly notes: readonly Note[];
  readonly #input: DraftInput;
  readonly #layout: Layout;
  readonly #fence: readonly FenceEntry[];
  readonly #groups: readonly { readonly unit: Unit; readonly group: WrittenGroup }[];
  readonly #groupsOf = new Map<Primitive, string[]>();
  readonly #diskFence: DiskFence | null;

  constructor(input: DraftInput) {
    const { cib, constraints, units, translations, fenceDevices } = input;
    this.#input = input;
    this.#layout = new Layout(units, constraints, (primitive) => translations.has(primitive));
    this.#fence = fenceEntries(cib, fenceDevices);
    this.#diskFence = this.#findDiskFence();
    this.#groups = this.#layout.units.flatMap((unit) =>
      this.#groupsFor(unit).map((group) => ({ unit, group })),
    );
    const devices = [...new Set(this.#fence.map(({ primitive }) => primitive))];
    for (const { unit, group } of this.#groups) {
      for (const primitive of hasPowerFence(group) ? [...unit, ...devices] : unit)
        this.#groupsOf.getOrInsertComputed(primitive, () => []).push(group.name);
    }
    this.file = { groups: this.#groups.map(({ group }) => group), capacity: capacityOf(cib) };
    this.notes = [
      ...this.#lackingStorage(),
      ...this.#distantStorage(),
      ...this.#layout.notes,
      ...this.#unplacedGroups(),
      ...this.#unfencedNodes(),
    ];
  }

  /** The names of the groups that hold the primitive, or a blank for it. */
  groupsOf(primitive: Primitive): readonly string[] {
    return this.#groupsOf.get(primitive) ?? [];
  }

  /** The uses of storage whose group has neither that storage nor a blank for it. There must be none. */
  separated(): readonly Use[] {
    const names = new Map(
      this.file.groups.map(({ name, resources }) => [
        name,
        new Set(resources.map((resource) => resource.name)),
      ]),
    );
    return this.#input.units.uses.filter(({ user, storage }) => {
      const wanted = [this.#stackOf(storage).at(-1)?.name ?? '', nameFor(storage.id)];
      return this.groupsOf(user).some(
        (group) => !wanted.some((name) => names.get(group)?.has(name)),
      );
    });
  }

  /** The primitives that caused the value at this place of the file. */
  originOf([, groupIndex, key, index, , deviceIndex]: Path): readonly Primitive[] {
    const { unit = [], group } = this.#groups[Number(groupIndex)] ?? {};
    const resource = key === 'resources' ? group?.resources[Number(index)] : undefined;
    if (resource?.type === POWER) return [this.#fence[Number(deviceIndex)]?.primitive ?? []].flat();
    return unit.filter(
      (primitive) =>
        resource === undefined ||
        this.#stackOf(primitive).some(({ name }) => name === resource.name),
    );
  }

  /** A clone becomes one group for each node. These groups never move, so they need no fence. */
  #groupsFor(unit: Unit): readonly WrittenGroup[] {
    const { cib, locations } = this.#input;
    const [name, resources, limits] = [nameOf(unit), this.#resourcesOf(unit), limitsOf(cib, unit)];
    const data = new Set(
      [...unit.filter(holdsData), ...(this.#layout.lacking.get(unit) ?? [])].map(({ id }) =>
        nameFor(id),
      ),
    );
    const inOrder = (all: readonly WrittenResource[]) =>
      ordered(all, (resource) => data.has(resource.name));
    if (unit[0]?.within === 'clone') {
      const nodes = rankedNodes(cib, locations, unit).slice(
        0,
        Number(unit[0].meta['clone-max'] ?? Infinity),
      );
      return nodes.map(({ node }) => ({
        name: nameFor(`${name}-${node}`),
        only: [node],
        ...limits,
        resources: inOrder(resources),
      }));
    }
    const [after, apart] = [this.#layout.after(unit), this.#layout.apart.get(unit) ?? []].map(
      (others) => unlessEmpty([...others].map(nameOf)),
    );
    const policy = { ...placementOf(cib, locations, unit), after, apart, ...limits };
    return [
      { name, ...policy, resources: inOrder(this.#fenced(this.#withDisks(name, resources))) },
    ];
  }

  /** A disk or volume group that several primitives yield is written once. */
  #resourcesOf(unit: Unit): readonly WrittenResource[] {
    const tops = Map.groupBy(unit, (primitive) => this.#stackOf(primitive).at(-1)?.name);
    const lacking = [...(this.#layout.lacking.get(unit) ?? [])].map(blankFor);
    const all = [...lacking, ...unit.flatMap((primitive) => this.#stackOf(primitive))];
    const distinct = new Map(all.map((resource) => [JSON.stringify(resource), resource]));
    const resources = [...distinct.values()].map(({ name, type, ...rest }) => {
      const needs = (tops.get(name) ?? [])
        .flatMap((top) => [...this.#layout.needs.of(top)])
        .flatMap((primitive) => this.#stackOf(primitive).at(-1)?.name ?? [])
        .filter((other) => other !== name);
      return { name, type, needs: unlessEmpty(needs), ...rest };
    });
    return withAddressesInPlace(resources);
  }

  #stackOf(primitive: Primitive): readonly WrittenResource[] {
    const translation = this.#input.translations.get(primitive);
    return translation ? [...translation.beneath, translation.resource] : [blankFor(primitive)];
  }

  #findDiskFence(): DiskFence | null {
    const fences = this.#input.cib.primitives.filter((primitive) =>
      DISK_FENCE.test(typeOf(primitive)),
    );
    if (fences[0] === undefined) return null;
    const isIn = (all: readonly WrittenResource[], disk: WrittenResource) =>
      all.some(
        (resource) => resource.name === disk.name || resource['identity'] === disk['identity'],
      );
    const known = this.#layout.units.flat().flatMap((primitive) => this.#stackOf(primitive));
    const left = fences
      .flatMap(disksOf)
      .filter((disk, at, all) => !isIn(known, disk) && !isIn(all.slice(0, at), disk));
    const moving = this.#layout.units.filter((unit) => unit[0]?.within !== 'clone');
    return { id: fences[0].id, left, isClear: left.length > 0 && moving.length === 1 };
  }

  /** Keeps the fence of `fence_scsi`. Pacemaker does not say which of several groups uses which of its disks. */
  #withDisks(group: string, resources: readonly WrittenResource[]): readonly WrittenResource[] {
    if (this.#diskFence === null) return resources;
    const { id, left, isClear } = this.#diskFence;
    const own = resources.filter(isFencing);
    // The operator must look at these disks anyway.
    if (own.some((disk) => disk['identity'] instanceof Blank)) return resources;
    if (left.length === 0 && own.length > 0) return resources;
    if (isClear) return [...left, ...resources];
    const what = `a disk of ${id} that this group uses; add the others, or delete this resource`;
    return [diskOf('fenced-disk', new Blank(what, sampleIdentity(`of ${group}`))), ...resources];
  }

  /** A disk, a mirror or a replicated database fences its group. Any other group gets the fence devices. */
  #fenced(resources: readonly WrittenResource[]): readonly WrittenResource[] {
    if (this.#fence.length === 0 || resources.some(isFencing)) return resources;
    const { 'stonith-action': old, 'fencing-action': action = old ?? 'reboot' } =
      this.#input.cib.properties;
    const parameters = {
      action: action === 'reboot' ? action : 'off',
      devices: this.#fence.map(({ written }) => written),
    };
    return [{ name: POWER, type: POWER, ...parameters }, ...resources];
  }

  #lackingStorage(): readonly Note[] {
    return this.#layout.units.flatMap((unit) =>
      [...(this.#layout.lacking.get(unit) ?? [])].map(({ id }) => ({
        id: nameOf(unit),
        advice:
          `It seems to use the data of ${id}, which cannot be in its group. ` +
          `Fill in the blank for it, or delete that.`,
      })),
    );
  }

  /** Only the operator knows whether a group that waits for another service also reads that service's files. */
  #distantStorage(): readonly Note[] {
    const { units, apart } = this.#layout;
    const stores = new Set(units.filter((unit) => unit.some(isStorage)));
    return units
      .filter((unit) => !stores.has(unit))
      .flatMap((unit) =>
        this.#layout
          .after(unit)
          .filter(
            (other) =>
              stores.has(other) && !apart.get(unit)?.has(other) && !apart.get(other)?.has(unit),
          )
          .map((other) => ({
            id: nameOf(unit),
            advice:
              `It starts after ${nameOf(other)}, but may run on another node. ` +
              `If it uses the files of that group, move it there.`,
          })),
      );
  }

  /** In an opt-in cluster, a resource without a location runs nowhere. An empty `only` cannot say that. */
  #unplacedGroups(): readonly Note[] {
    const { cib, locations } = this.#input;
    if (cib.nodes.length === 0) return [];
    const advice =
      'No translated location allows it a node, but `apply` starts it on any node. Add `only`, or delete it.';
    return this.#groups
      .filter(({ unit }) => rankedNodes(cib, locations, unit).length === 0)
      .map(({ group }) => ({ id: group.name, advice }));
  }

  #unfencedNodes(): readonly Note[] {
    if (!this.file.groups.some(hasPowerFence)) return [];
    const advice =
      'No translated fence device reaches this node. Add one, or its groups without a disk cannot fail over.';
    const nodes = this.#input.cib.nodes.filter(
      ({ name }) => !this.#fence.some(({ written }) => written.node === name),
    );
    return nodes.map(({ name }) => ({ id: name, advice }));
  }
}

const hasPowerFence = ({ resources }: WrittenGroup) => resources[0]?.type === POWER;

const isFencing = ({ type }: WrittenResource) =>
  type !== POWER && classOf({ type: String(type) }) === 'disk';

/** Stands for a resource that the group needs but cannot have, so that nothing starts without its data. */
function blankFor({ id, agent }: Primitive): WrittenResource {
  return {
    name: nameFor(id),
    type: new Blank(`the type that replaces ${agent}; or delete this resource`, 'ocf'),
    agent: new Blank('its parameters, in place of this key', 'any'),
  };
}
