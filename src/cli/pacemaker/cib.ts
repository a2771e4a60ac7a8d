/**
 * Reads nodes, resources and options from the elements of a CIB. It resolves templates, references and defaults, so
 * that each primitive carries all its settings.
 *
 * Reference: Pacemaker Explained, "Cluster Resources" and "Reusing Parts of the Configuration".
 */
import { RE2JS } from 're2js';
import { parseCrmShell } from './crm-shell.ts';
import { below, descendants, type Element, idOf, parseXml, type Values } from './element.ts';

export type CibNode = {
  readonly name: string;
  readonly attributes: Values;
  readonly utilization: Values;
};

export type Primitive = {
  readonly id: string;
  /** Such as `ocf:heartbeat:IPaddr2` or `systemd:nginx`. */
  readonly agent: string;
  readonly parameters: Values;
  readonly meta: Values;
  readonly utilization: Values;
  readonly operations: readonly Values[];
  /** Its own id and those of its group, clone, template and tags. A constraint may use any of them. */
  readonly names: readonly string[];
  /** The id of the outermost resource that holds it. */
  readonly top: string;
  readonly within: 'clone' | 'promotable' | 'bundle' | null;
  /** Some of its settings depend on a rule. They are left out. */
  readonly hasRules: boolean;
};

export type Cib = {
  readonly configuration: Element;
  /** Without remote nodes. */
  readonly nodes: readonly CibNode[];
  readonly properties: Values;
  /** In the order of the file. A bundle without a primitive counts as one. */
  readonly primitives: readonly Primitive[];
};

/** `text` is XML, or the language of the crm shell. @throws {HoldfastError} IMPORT_UNREADABLE */
export function readCib(text: string): Cib {
  const start = text.trimStart();
  const configuration = resolve(start.startsWith('<') ? parseXml(start) : parseCrmShell(start));
  const nodes = below(configuration, 'nodes', 'node')
    .filter(({ attributes }) => attributes['type'] !== 'remote')
    .map((node) => ({
      name: node.attributes['uname'] ?? idOf(node),
      attributes: valuesOf([node], 'instance_attributes'),
      utilization: valuesOf([node], 'utilization'),
    }));
  return {
    configuration,
    nodes: [...new Map(nodes.map((node) => [node.name, node])).values()],
    properties: valuesOf(below(configuration, 'crm_config'), 'cluster_property_set'),
    primitives: below(configuration, 'resources', '*').flatMap((resource) =>
      primitivesIn(configuration, resource, []),
    ),
  };
}

/** Replaces each `id-ref` by its target. */
function resolve(configuration: Element): Element {
  const targets = new Map(descendants(configuration).map((element) => [idOf(element), element]));
  const resolved = (element: Element): Element => {
    const target = targets.get(element.attributes['id-ref'] ?? '');
    if (target === undefined) return { ...element, children: element.children.map(resolved) };
    return {
      ...element,
      attributes: { ...target.attributes, ...element.attributes },
      children: target.children,
    };
  };
  return resolved(configuration);
}

const hasRule = (set: Element): boolean => below(set, 'rule').length > 0;

/** The first owner that sets a name wins. Within an owner, the set with the highest score wins. */
function valuesOf(owners: readonly Element[], tag: string): Values {
  const score = ({ attributes }: Element) => scoreOf(attributes['score']);
  const sets = owners.flatMap((owner) => below(owner, tag).toSorted((a, b) => score(b) - score(a)));
  const values = new Map<string, string>();
  for (const { attributes } of sets.filter((set) => !hasRule(set)).flatMap(descendants)) {
    const { name, value } = attributes;
    if (name !== undefined && value !== undefined && !values.has(name)) values.set(name, value);
  }
  return Object.fromEntries(values);
}

/** `parents` has the innermost first. */
function primitivesIn(
  configuration: Element,
  resource: Element,
  parents: readonly Element[],
): readonly Primitive[] {
  if (!/^(primitive|group|clone|master|bundle)$/.test(resource.tag)) return [];
  const inside = resource.children.flatMap((child) =>
    primitivesIn(configuration, child, [resource, ...parents]),
  );
  if (inside.length > 0 || !/^(primitive|bundle)$/.test(resource.tag)) return inside;
  const template = below(configuration, 'resources', 'template').filter(
    (candidate) => idOf(candidate) === resource.attributes['template'],
  );
  const owners = [resource, ...template, ...parents];
  const {
    class: standard,
    provider,
    type,
  } = { ...template[0]?.attributes, ...resource.attributes };
  const meta = valuesOf([...owners, ...below(configuration, 'rsc_defaults')], 'meta_attributes');
  const ids = owners.map(idOf);
  const tags = below(configuration, 'tags', 'tag').filter((tag) =>
    tag.children.some((reference) => ids.includes(idOf(reference))),
  );
  const top = parents.at(-1) ?? resource;
  return [
    {
      id: idOf(resource),
      agent:
        [standard, standard === 'ocf' && provider, type].filter(Boolean).join(':') || resource.tag,
      parameters: valuesOf(owners, 'instance_attributes'),
      meta,
      utilization: valuesOf([resource, ...template], 'utilization'),
      operations: operationsOf(configuration, owners),
      names: [...ids, ...tags.map(idOf)],
      top: idOf(top),
      within: withinOf(top, meta),
      hasRules: owners.some((owner) => owner.children.some(hasRule)),
    },
  ];
}

function withinOf({ tag }: Element, meta: Values): Primitive['within'] {
  if (tag === 'master' || (tag === 'clone' && isTrue(meta['promotable']))) return 'promotable';
  return tag === 'clone' || tag === 'bundle' ? tag : null;
}

/** The written operations come first. A start and a stop with the defaults follow, unless they are written. */
function operationsOf(configuration: Element, owners: readonly Element[]): readonly Values[] {
  const defaults = valuesOf(below(configuration, 'op_defaults'), 'meta_attributes');
  const written = owners
    .flatMap((owner) => below(owner, 'operations', 'op'))
    .map((op) => ({
      ...valuesOf([op], 'instance_attributes'),
      ...valuesOf([op], 'meta_attributes'),
      ...op.attributes,
    }));
  const implied = ['start', 'stop'].filter((name) => !written.some((op) => op['name'] === name));
  return [...written, ...implied.map((name) => ({ name }))].map((operation) => ({
    ...defaults,
    ...operation,
  }));
}

export const isTrue = (text = ''): boolean => /^(true|yes|y|on|1)$/i.test(text);
export const isFalse = (text = ''): boolean => /^(false|no|n|off|0)$/i.test(text);

export const INFINITY = 1_000_000;

export function scoreOf(text = '0'): number {
  const score = Number.parseInt(text.replace(/inf(inity)?/i, String(INFINITY)), 10) || 0;
  return Math.max(-INFINITY, Math.min(INFINITY, score));
}

const UNITS_MS = [
  [/^(|s|sec)$/, 1_000],
  [/^(ms|msec)$/, 1],
  [/^(m|min)$/, 60_000],
  [/^(h|hr)$/, 3_600_000],
] as const;

/** Pacemaker counts a plain number as seconds. Returns undefined for zero and for unknown forms. */
export function millisOf(text = ''): number | undefined {
  const [, amount, unit = ''] = /^(?:pt)?(\d+)\s*([a-z]*)$/.exec(text.trim().toLowerCase()) ?? [];
  return Number(amount) * (UNITS_MS.find(([units]) => units.test(unit))?.[1] ?? 0) || undefined;
}

/**
 * A leading `!` inverts a pattern. An invalid pattern matches nothing, as in Pacemaker.
 * RE2 knows the classes of POSIX, and needs linear time for every pattern.
 */
export function matches(pattern: string, name: string): boolean {
  try {
    return (
      RE2JS.compile(pattern.replace(/^!/, '')).matcher(name).find() !== pattern.startsWith('!')
    );
  } catch {
    return false;
  }
}
