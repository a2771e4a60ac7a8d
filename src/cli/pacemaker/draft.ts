/** One attempt to write the groups of a cluster. It remembers which primitives each part came from. */
import type { Path } from '../../config/fault.ts';
import type { Cib, Primitive } from './cib.ts';
import type { Constraint } from './constraints.ts';
import { type FenceEntry, fenceEntries } from './fence-devices.ts';
import { Layout, type Unit } from './layout.ts';
import { ordered } from './order.ts';
import { capacityOf, limitsOf, placementOf, rankedNodes } from './policy.ts';
import { diskOf, disksOf, type Translation } from './resources.ts';
import { DISK_FENCE, isFenceDevice, type Note, typeOf } from './unsupported.ts';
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
  readonly translations: ReadonlyMap<Primitive, Translation>;
  readonly fenceDevices: readonly Primitive[];
};

export class Draft {
  readonly file: WrittenFile;
  readonly notes: readonly Note[];
  readonly #input: DraftInput;
  readonly #layout: Layout;
  readonly #fence: readonly FenceEntry[];
  readonly #groups: readonly { readonly unit: Unit; readonly group: WrittenGroup }[];

  constructor(input: DraftInput) {
    const { cib, constraints, translations, fenceDevices } = input;
    const services = cib.primitives.filter((primitive) => !isFenceDevice(primitive));
    this.#input = input;
    this.#layout = new Layout(services, constraints, (primitive) => translations.has(primitive));
    this.#fence = fenceEntries(cib, fenceDevices);
    this.#groups = this.#layout.units.flatMap((unit) =>
      this.#groupsFor(unit).map((group) => ({ unit, group })),
    );
    this.file = { groups: this.#groups.map(({ group }) => group), capacity: capacityOf(cib) };
    this.notes = [...this.#layout.notes, ...this.#unplacedGroups(), ...this.#unfencedNodes()];
  }

  /** The names of the groups that hold the primitive. */
  groupsOf(primitive: Primitive): readonly string[] {
    const isDevice = this.#fence.some((entry) => entry.primitive === primitive);
    return this.#groups
      .filter(({ unit, group }) => (isDevice ? hasPowerFence(group) : unit.includes(primitive)))
      .map(({ group }) => group.name);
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
    const { cib, constraints } = this.#input;
    const [name, resources, limits] = [nameOf(unit), this.#resourcesOf(unit), limitsOf(cib, unit)];
    if (unit[0]?.within === 'clone') {
      const nodes = rankedNodes(cib, constraints, unit).slice(
        0,
        Number(unit[0].meta['clone-max'] ?? Infinity),
      );
      return nodes.map(({ node }) => ({
        name: nameFor(`${name}-${node}`),
        only: [node],
        ...limits,
        resources: ordered(resources),
      }));
    }
    const [after, apart] = [this.#layout.after, this.#layout.apart].map((all) =>
      unlessEmpty([...(all.get(unit) ?? [])].map(nameOf)),
    );
    const policy = { ...placementOf(cib, constraints, unit), after, apart, ...limits };
    return [{ name, ...policy, resources: ordered(this.#fenced(this.#withDisks(resources))) }];
  }

  /** A disk or volume group that several primitives yield is written once. */
  #resourcesOf(unit: Unit): readonly WrittenResource[] {
    const tops = Map.groupBy(unit, (primitive) => this.#stackOf(primitive).at(-1)?.name);
    const all = unit.flatMap((primitive) => this.#stackOf(primitive));
    const distinct = new Map(all.map((resource) => [JSON.stringify(resource), resource]));
    return [...distinct.values()].map(({ name, type, ...rest }) => {
      const earlier = (tops.get(name) ?? []).flatMap((top) => [
        ...(this.#layout.needs.get(top) ?? []),
      ]);
      const needs = earlier
        .flatMap((primitive) => this.#stackOf(primitive).at(-1)?.name ?? [])
        .filter((other) => other !== name);
      return { name, type, needs: unlessEmpty(needs), ...rest };
    });
  }

  /** A member without an equal leaves a blank. Otherwise an application could start without its data. */
  #stackOf(primitive: Primitive): readonly WrittenResource[] {
    const translation = this.#input.translations.get(primitive);
    if (translation !== undefined) return [...translation.beneath, translation.resource];
    const type = new Blank(
      `the type that replaces ${primitive.agent}; or delete this resource`,
      'ocf',
    );
    return [
      {
        name: nameFor(primitive.id),
        type,
        agent: new Blank('its parameters, in place of this key', 'any'),
      },
    ];
  }

  /** Keeps the fence of `fence_scsi`. Pacemaker does not say which of several groups uses which of its disks. */
  #withDisks(resources: readonly WrittenResource[]): readonly WrittenResource[] {
    const fences = this.#input.cib.primitives.filter((primitive) =>
      DISK_FENCE.test(typeOf(primitive)),
    );
    if (fences.length === 0) return resources;
    const isIn = (all: readonly WrittenResource[], disk: WrittenResource) =>
      all.some(
        (resource) => resource.name === disk.name || resource['identity'] === disk['identity'],
      );
    const known = this.#layout.units.flat().flatMap((primitive) => this.#stackOf(primitive));
    const left = fences
      .flatMap(disksOf)
      .filter((disk, at, all) => !isIn([...known, ...all.slice(0, at)], disk));
    const own = resources.filter(({ type }) => type === 'disk');
    // The operator must look at these disks anyway.
    if (own.some((disk) => disk['identity'] instanceof Blank)) return resources;
    if (left.length === 0 && own.length > 0) return resources;
    const moving = this.#layout.units.filter((unit) => unit[0]?.within !== 'clone');
    if (left.length > 0 && moving.length === 1) return [...left, ...resources];
    const what = `a disk of ${fences[0]?.id} that this group uses; add the others, or delete this resource`;
    return [diskOf('fenced-disk', new Blank(what, `of-${resources.at(-1)?.name}`)), ...resources];
  }

  /** A disk fences its group. Any other group gets the fence devices. */
  #fenced(resources: readonly WrittenResource[]): readonly WrittenResource[] {
    if (this.#fence.length === 0 || resources.some(({ type }) => type === 'disk')) return resources;
    const { 'stonith-action': old, 'fencing-action': action = old ?? 'reboot' } =
      this.#input.cib.properties;
    const parameters = {
      action: action === 'reboot' ? action : 'off',
      devices: this.#fence.map(({ written }) => written),
    };
    return [{ name: POWER, type: POWER, ...parameters }, ...resources];
  }

  /** In an opt-in cluster, a resource without a location runs nowhere. An empty `only` cannot say that. */
  #unplacedGroups(): readonly Note[] {
    const { cib, constraints } = this.#input;
    if (cib.nodes.length === 0) return [];
    const advice =
      'No translated location allows it a node, but `apply` starts it on any node. Add `only`, or delete it.';
    return this.#groups
      .filter(({ unit }) => rankedNodes(cib, constraints, unit).length === 0)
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

/** The name of its Pacemaker group. Loose primitives take the name of the last one, usually the application. */
function nameOf(unit: Unit): string {
  return nameFor((unit.find(({ id, top }) => id !== top) ?? unit.at(-1))?.top ?? '');
}
