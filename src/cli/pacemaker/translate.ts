/**
 * Translates a Pacemaker cluster into a `groups.yaml` and a list.
 *
 * The rules of `holdfast config check` judge each draft. A primitive that they refuse goes to the list with their
 * message, and the next draft is written without it.
 */
import { checkGroupsFile, type WantedGroups } from '../../config/groups-file.ts';
import { type Cib, type Primitive, readCib } from './cib.ts';
import { readConstraints } from './constraints.ts';
import { Draft } from './draft.ts';
import { unreadable } from './element.ts';
import { droppedFenceParameters } from './fence-devices.ts';
import { type Translation, translatePrimitive } from './resources.ts';
import { adviceFor, clusterNotes, isFenceDevice, type Note, notesFor } from './unsupported.ts';
import { textWithBlanks, textWithSamples } from './written.ts';

type Resource = Pick<Primitive, 'id' | 'agent'>;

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
    readonly top: string;
    readonly type: string;
    readonly groups: readonly string[];
  })[];
  readonly listed: readonly (Resource & Note)[];
  /** Constraints and settings that the file does not carry. */
  readonly notes: readonly Note[];
};

/** `device` is the network device for addresses that name none. @throws {HoldfastError} IMPORT_UNREADABLE */
export function translate(text: string, device?: string): Imported {
  const cib = readCib(text);
  const { draft, wanted, refused, translations } = acceptedDraft(cib, device);
  const fates = cib.primitives.map((primitive) => ({
    primitive,
    groups: refused.has(primitive) ? [] : draft.groupsOf(primitive),
  }));
  const kept = fates.filter(({ groups }) => groups.length > 0);
  return {
    nodes: cib.nodes.map(({ name }) => name),
    ...textWithBlanks(draft.file),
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
        advice: refused.get(primitive) ?? whyUnused(primitive),
      })),
    notes: [
      ...kept.flatMap(({ primitive }) => [
        ...notesFor(primitive, translations.get(primitive)?.timed ?? []),
        ...droppedParameters(primitive, translations.get(primitive)),
      ]),
      ...draft.notes,
      ...clusterNotes(cib),
    ],
  };
}

/** Each round refuses at least one more primitive, so the loop ends. */
function acceptedDraft(cib: Cib, device: string | undefined) {
  const constraints = readConstraints(cib);
  const nodes = cib.nodes.map(({ name }) => name);
  const siblings = Map.groupBy(cib.primitives, ({ top }) => top);
  const refused = new Map<Primitive, string>();
  for (const primitive of cib.primitives) {
    const advice = adviceFor(primitive);
    if (advice !== null) refused.set(primitive, advice);
  }
  for (;;) {
    const left = cib.primitives.filter((primitive) => !refused.has(primitive));
    const services = left.filter((primitive) => !isFenceDevice(primitive));
    const translations = new Map(
      services.map((service) => [
        service,
        translatePrimitive(service, { device, siblings: siblings.get(service.top) ?? [] }),
      ]),
    );
    const draft = new Draft({
      cib,
      constraints,
      translations,
      fenceDevices: left.filter(isFenceDevice),
    });
    const { wanted, faults } = checkGroupsFile('groups.yaml', textWithSamples(draft.file), nodes);
    if (wanted !== null) return { draft, wanted, refused, translations };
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
    if (refused.size === before) throw unreadable(`${faults[0]?.path}: ${faults[0]?.detail}`);
  }
}

function whyUnused(primitive: Primitive): string {
  return isFenceDevice(primitive)
    ? 'Fencing is off, the device reaches no node, or every group that moves is fenced by its `disk`.'
    : 'No node may run this clone. Define a group with `only` for each node that shall run it.';
}

/** A primitive without a translation is a fence device. */
function droppedParameters(primitive: Primitive, translation?: Translation): readonly Note[] {
  const type = translation?.resource.type ?? 'power-fence';
  const hasCheckLevel = primitive.operations.some((op) => Number(op['OCF_CHECK_LEVEL']) > 0);
  const dropped = [
    ...(translation?.dropped ?? droppedFenceParameters(primitive)),
    ...(hasCheckLevel && type !== 'ocf' ? ['OCF_CHECK_LEVEL'] : []),
  ];
  if (dropped.length === 0) return [];
  return [{ id: primitive.id, advice: `A ${type} does not take ${dropped.join(', ')}.` }];
}
