/**
 * Names each element and attribute of the configuration that no other part of the import accounts for.
 *
 * It knows only what the import understands, and names all the rest. So a key of a newer Pacemaker, or a typing error,
 * is never dropped in silence. `settings.ts` accounts for the values that reach a primitive, and `layout.ts` for
 * whole constraints.
 */
import { type Cib, hasRule, isResource, namesIn, type Primitive } from './cib.ts';
import { below, descendants, type Element, idOf } from './element.ts';
import { carriesLevel } from './fence-devices.ts';
import { countsUtilization } from './policy.ts';
import { notCarried } from './settings.ts';
import type { Note } from './unsupported.ts';

const SETS = '<instance_attributes> <meta_attributes>';
const PRIMITIVE = `class provider type ${SETS} <utilization> <operations>`;
const CLONE = `${SETS} <primitive> <group>`;
const SET = 'score <nvpair> <attributes>';

/** For each tag: its attributes besides `id`, and its children. `a=b` is understood only with that value. */
const UNDERSTOOD = new Map(
  Object.entries({
    configuration:
      '<crm_config> <nodes> <resources> <constraints> <rsc_defaults> <op_defaults> ' +
      '<tags> <fencing-topology> <alerts> <acls>',
    crm_config: '<cluster_property_set>',
    nodes: '<node>',
    node: 'uname type=member type=normal <instance_attributes> <utilization>',
    resources: '<primitive> <group> <clone> <master> <bundle> <template>',
    primitive: `template ${PRIMITIVE}`,
    template: PRIMITIVE,
    group: `${SETS} <primitive>`,
    clone: CLONE,
    master: CLONE,
    operations: '<op>',
    op: SETS,
    rsc_defaults: '<meta_attributes>',
    op_defaults: '<meta_attributes>',
    cluster_property_set: SET,
    instance_attributes: SET,
    meta_attributes: SET,
    utilization: SET,
    attributes: '<nvpair>',
    nvpair: 'name value',
    constraints: '<rsc_location> <rsc_colocation> <rsc_order>',
    rsc_location: 'rsc rsc-pattern node score role resource-discovery=always <rule> <resource_set>',
    rsc_colocation: 'rsc with-rsc rsc-role with-rsc-role score node-attribute <resource_set>',
    rsc_order:
      'first then first-action then-action kind score require-all symmetrical=true <resource_set>',
    resource_set: 'sequential require-all role action score kind ordering=group <resource_ref>',
    resource_ref: '',
    rule: 'score score-attribute role boolean-op <rule> <expression>',
    expression: 'attribute operation value type=string value-source=literal',
    tags: '<tag>',
    tag: '<obj_ref>',
    obj_ref: '',
    'fencing-topology': '<fencing-level>',
    'fencing-level': 'index devices target target-pattern target-attribute target-value',
    alerts: '<alert>',
  }).map(([tag, words]) => [tag, new Set(['id', ...words.split(' ')])]),
);

/** The file carries these, or `clusterNotes` has advice for them. */
const PROPERTIES = new Set([
  'symmetric-cluster',
  'placement-strategy',
  'stonith-enabled',
  'stonith-action',
  'fencing-enabled',
  'fencing-action',
  'no-quorum-policy',
  'maintenance-mode',
  'stop-all-resources',
]);

/** A note names the nearest of these around what it leaves out. */
const OWNERS =
  /^(node|primitive|template|group|clone|master|rsc_\w+|op_defaults|crm_config|tags|fencing-topology)$/;

/** `kept` has the primitives that the file carries. The others are listed as a whole. */
export function leftovers(cib: Cib, kept: readonly Primitive[]): readonly Note[] {
  const sweep = new Sweep(cib, kept);
  sweep.visit(cib.configuration, cib.configuration);
  return sweep.notes();
}

class Sweep {
  readonly #cib: Cib;
  readonly #kept: readonly Primitive[];
  /** The ids of the kept primitives, with those of their groups, clones, templates and tags. */
  readonly #keptIds: ReadonlySet<string>;
  readonly #allIds: ReadonlySet<string>;
  /** Each value that a constraint or a fencing level holds, such as the name of a resource or of a node's attribute. */
  readonly #mentioned: ReadonlySet<string>;
  readonly #left = new Map<string, string[]>();
  readonly #ruled = new Map<string, string[]>();

  constructor(cib: Cib, kept: readonly Primitive[]) {
    this.#cib = cib;
    this.#kept = kept;
    this.#keptIds = new Set(kept.flatMap(({ names }) => names));
    this.#allIds = new Set(cib.primitives.flatMap(({ names }) => names));
    const sections = ['constraints', 'fencing-topology'].flatMap((tag) =>
      below(cib.configuration, tag),
    );
    this.#mentioned = new Set(
      sections.flatMap(descendants).flatMap(({ attributes }) => Object.values(attributes)),
    );
  }

  notes(): readonly Note[] {
    const perNode = 'Use `per-node` for values that differ between nodes.';
    return [
      ...[...this.#left].map(([id, names]) => ({ id, advice: notCarried(names) })),
      ...[...this.#ruled].map(([id, names]) => ({
        id,
        advice: `These settings depend on a rule, and are left out: ${[...new Set(names)].join(', ')}. ${perNode}`,
      })),
    ];
  }

  visit(element: Element, outer: Element): void {
    if (this.#isNamedElsewhere(element)) return;
    const owner = OWNERS.test(element.tag) ? element : outer;
    const id = owner.attributes['uname'] ?? idOf(owner);
    const leave = (name: string) => this.#left.getOrInsertComputed(id, () => []).push(name);
    const understood = UNDERSTOOD.get(element.tag) ?? new Set();
    if (understood.has('<nvpair>') && hasRule(element)) {
      for (const name of namesIn(element)) this.#ruled.getOrInsertComputed(id, () => []).push(name);
      return;
    }
    // `settings.ts` accounts for all attributes of an operation.
    for (const [key, value] of element.tag === 'op' ? [] : Object.entries(element.attributes)) {
      if (!understood.has(key) && !understood.has(`${key}=${value.toLowerCase()}`)) leave(key);
    }
    for (const child of element.children) {
      if (element.tag === 'constraints' && !understood.has(`<${child.tag}>`)) continue;
      if (understood.has(`<${child.tag}>`) && this.#isUsed(child, element, owner))
        this.visit(child, owner);
      else if (child.tag !== 'date_expression') leave(labelOf(child));
    }
  }

  #isNamedElsewhere(element: Element): boolean {
    if (isResource(element)) return !this.#keptIds.has(idOf(element));
    return element.tag === 'acls' || element.tag === 'alert';
  }

  /** Some elements are understood, but matter only with the right name, or if another element refers to them. */
  #isUsed(element: Element, parent: Element, owner: Element): boolean {
    const { name = '', value, type } = element.attributes;
    if (isResource(element)) return this.#allIds.has(idOf(element));
    switch (element.tag) {
      case 'node':
        return type !== 'remote';
      case 'template':
        return this.#keptIds.has(idOf(element));
      case 'tag':
        return this.#mentioned.has(idOf(element));
      case 'resource_ref':
      case 'obj_ref':
        return this.#allIds.has(idOf(element));
      case 'fencing-level':
        return carriesLevel(this.#cib, this.#kept, element);
      case 'nvpair':
        if (value === undefined || name === '') return false;
        if (parent.tag === 'utilization')
          return countsUtilization(this.#cib) && Number.isFinite(Number(value));
        if (owner.tag === 'crm_config') return PROPERTIES.has(name);
        if (owner.tag.endsWith('_defaults')) return this.#kept.length > 0;
        return owner.tag !== 'node' || name === 'standby' || this.#mentioned.has(name);
      default:
        return true;
    }
  }
}

/** Never a value of a setting, because that may be a password. */
function labelOf(element: Element): string {
  const { name, uname, id, 'id-ref': reference, devices } = element.attributes;
  if (element.tag === 'nvpair') return name ?? reference ?? idOf(element);
  const label = [element.tag, uname ?? id ?? devices].filter(Boolean).join(' ');
  const names = namesIn(element);
  return names.length === 0 ? label : `${label} (${names.join(', ')})`;
}
