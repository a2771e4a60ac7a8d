/**
 * Translates a Pacemaker cluster into a `groups.yaml` and a list.
 *
 * The rules of `holdfast config check` judge each draft. A primitive that they refuse goes to the list with their
 * message, and the next draft is written without it.
 */
import { checkGroupsFile, type WantedGroups } from '../../config/groups-file.ts';
import { assert, assertDefined } from '../../lib/assert.ts';
import { HoldfastError } from '../../lib/error.ts';
import { excessOf, LIMITS, limitText } from '../../lib/limits.ts';
import { wrapped } from '../render/terminal.ts';
import { type Cib, type Primitive, readCib } from './cib.ts';
import { readConstraints } from './constraints.ts';
import { Draft } from './draft.ts';
import { Mirrors, WAY_FROM_DRBD } from './drbd.ts';
import { leftovers } from './leftovers.ts';
import { type Locations, legNodesOf, locationsIn } from './policy.ts';
import { WAY_FROM_POSTGRES } from './postgres.ts';
import { isFloatingAddress, type Translation, translatePrimitive } from './resources.ts';
import { clusterNotes, notesFor } from './settings.ts';
import { formUnits, nameOf, type Unit } from './units.ts';
import { adviceFor, isFenceDevice, type Note } from './unsupported.ts';
import { textWithBlanks, textWithSamples } from './written.ts';

type Resource = Pick<Primitive, 'id' | 'agent' | 'top'>;

export type Imported = {
  readonly nodes: readonly string[];
  /** The content of `groups.yaml`. */
  readonly text: string;
  /** How many values the operator must fill in. */
  readonly blanks: number;
  /** The groups as `apply` would read them, with samples in the blanks. */
  readonly wanted: WantedGroups;
  /** Each primitive is in exactly one of these two lists. */
  readonly translated: readonly (Resource & {
    readonly type: string;
    readonly groups: readonly string[];
  })[];
  readonly listed: readonly (Resource & Note)[];
  /** Constraints and settings that the file does not carry. */
  readonly notes: readonly Note[];
  /** For each group whose data need a step of the operator before it may serve. */
  readonly migrations: readonly Note[];
};

/** Each resource takes more than this in a definition. */
const LEAST_RESOURCE_BYTES = 128;

const MIGRATIONS = [
  ['mirror', WAY_FROM_DRBD],
  ['replicated', WAY_FROM_POSTGRES],
] as const;

/**
 * `device` is the network device for addresses that name none.
 *
 * @throws {HoldfastError} IMPORT_UNREADABLE, or the code of a limit
 */
export function translate(text: string, device?: string): Imported {
  const cib = readCib(text);
  const { draft, wanted, refused, translations, units } = acceptedDraft(cib, device);
  assert(draft.separated().length === 0, 'each group has the storage of its resources, or a blank');
  const fates = cib.primitives.map((primitive) => ({
    primitive,
    groups: refused.has(primitive) ? [] : draft.groupsOf(primitive),
  }));
  const kept = fates.filter(({ groups }) => groups.length > 0);
  const migrations = MIGRATIONS.flatMap(([type, advice]) =>
    draft.file.groups
      .filter(({ resources }) => resources.some((resource) => resource.type === type))
      .map(({ name }) => ({ id: name, advice })),
  );
  const heading = [...new Set(migrations.map(({ advice }) => advice))].flatMap((advice) =>
    wrapped(advice, 110),
  );
  return {
    nodes: cib.nodes.map(({ name }) => name),
    ...textWithBlanks(draft.file, heading),
    migrations,
    wanted,
    translated: kept.map(({ primitive, groups }) => {
      return {
        id: primitive.id,
        agent: primitive.agent,
        top: primitive.top,
        type: String(translations.get(primitive)?.resource.type ?? 'power-fence'),
        groups,
      };
    }),
    listed: fates
      .filter(({ groups }) => groups.length === 0)
      .map(({ primitive }) => ({
        id: primitive.id,
        agent: primitive.agent,
        top: primitive.top,
        advice: refused.get(primitive) ?? whyUnused(primitive),
      })),
    notes: [
      ...kept.flatMap(({ primitive }) => notesFor(primitive, translations.get(primitive))),
      ...units.notes,
      ...draft.notes,
      ...clusterNotes(cib),
      ...leftovers(
        cib,
        kept.map(({ primitive }) => primitive),
      ),
    ],
  };
}

/** Each round refuses at least one more primitive, so the loop ends. */
function acceptedDraft(cib: Cib, device: string | undefined) {
  const constraints = readConstraints(cib);
  const locations = locationsIn(constraints);
  const links = constraints.flatMap((constraint) =>
    constraint.kind === 'relation' ? constraint.links : [],
  );
  const services = cib.primitives.filter((primitive) => !isFenceDevice(primitive));
  const units = formUnits({ cib, services, links, locations });
  // An excerpt of a configuration may lack its nodes.
  const nodes = cib.nodes.length < 2 ? null : cib.nodes.map(({ name }) => name);
  const refused = refusedAtOnce(cib, units.all);
  for (;;) {
    const isLeft = (primitive: Primitive) => !refused.has(primitive);
    const translations = new Map(
      units.all.flatMap((unit) => translateUnit({ cib, locations, device }, unit, isLeft)),
    );
    const fenceDevices = cib.primitives.filter(
      (primitive) => isFenceDevice(primitive) && isLeft(primitive),
    );
    const draft = new Draft({ cib, constraints, locations, units, translations, fenceDevices });
    const excess = excessOf(LIMITS.groups, draft.file.groups.length);
    if (excess !== null)
      throw new HoldfastError('TOO_MANY_GROUPS', { detail: `the import yields ${excess}` });
    const { wanted, faults: all } = checkGroupsFile(
      'groups.yaml',
      textWithSamples(draft.file),
      nodes,
    );
    if (wanted !== null) return { draft, wanted, refused, translations, units };
    const faults = all.filter(({ severity }) => severity === 'error');
    const before = refused.size;
    for (const { path, detail, remedy } of faults) {
      for (const primitive of draft.originOf(path.split(/[.[\]]+/))) {
        if (!refused.has(primitive))
          refused.set(
            primitive,
            `Holdfast refuses it: ${detail.replace(' in line 1 ', ' ')}. Remedy: ${remedy}.`,
          );
      }
    }
    if (refused.size > before) continue;
    const { code, path, detail } = assertDefined(faults[0], 'a fault');
    throw new HoldfastError(code, {
      detail: `the import yields a file that Holdfast refuses: ${[path, detail].filter(Boolean).join(': ')}`,
    });
  }
}

/** A unit that cannot fit into a definition is not drafted, because its time would grow faster than its size. */
function refusedAtOnce(cib: Cib, units: readonly Unit[]): Map<Primitive, string> {
  const refused = new Map<Primitive, string>();
  for (const unit of units) {
    if (unit.length * LEAST_RESOURCE_BYTES <= LIMITS.definitionBytes.most) continue;
    const advice =
      `Its group would have ${unit.length} resources, ` +
      `but ${limitText(LIMITS.definitionBytes)}. Split that group.`;
    for (const primitive of unit) refused.set(primitive, advice);
  }
  for (const primitive of cib.primitives) {
    const advice = adviceFor(primitive);
    if (advice !== null) refused.set(primitive, advice);
  }
  return refused;
}

type Cluster = {
  readonly cib: Cib;
  readonly locations: Locations;
  readonly device: string | undefined;
};

function translateUnit(
  { cib, locations, device }: Cluster,
  unit: Unit,
  isLeft: (primitive: Primitive) => boolean,
): readonly (readonly [Primitive, Translation])[] {
  const left = unit.filter(isLeft);
  const legNodes = legNodesOf(cib, locations, unit);
  const mirrors = new Mirrors(nameOf(unit), unit, legNodes);
  const around = {
    device,
    unit: left,
    addresses: left.filter(isFloatingAddress),
    mirrors,
    legNodes,
  };
  return left.map((primitive) => [primitive, translatePrimitive(primitive, around)]);
}

function whyUnused(primitive: Primitive): string {
  return isFenceDevice(primitive)
    ? 'Fencing is off, the device reaches no node, or every group that moves is fenced by its own storage.'
    : 'No node may run this clone. Define a group with `only` for each node that shall run it.';
}
