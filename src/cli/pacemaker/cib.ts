/**
 * Reads nodes, resources and options from the elements of a CIB. It resolves templates, references and defaults, so
 * that each primitive carries all its settings.
 *
 * Reference: Pacemaker Explained, "Cluster Resources" and "Reusing Parts of the Configuration".
 */
import { RE2JS } from 're2js';
import { parseCrmShell } from './crm-shell.ts';
import {
  below,
  descendants,
  type Element,
  idOf,
  parseXml,
  unreadable,
  type Values,
} from './element.ts';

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
  /** The names of the parameters that a rule may set. Their values under that rule are left out. */
  readonly ruled: readonly string[];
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
  // UTF-16 without a byte order mark can pass as UTF-8.
  if (text.includes('\0')) throw unreadable('it has zero bytes, as UTF-16 does; save it as UTF-8');
  const start = text.trimStart();
  const configuration = resolve(start.startsWith('<') ? parseXml(start) : parseCrmShell(text));
  const nodes = below(configuration, 'nodes', 'node')
    .filter(({ attributes }) => attributes['type'] !== 'remote')
    .map((node) => ({
      name: node.attributes['uname'] ?? idOf(node),
      attributes: valuesOf([node], 'instance_attributes'),
      utilization: valuesOf([node], 'utilization'),
    }));
  const shared = sharedIn(configuration);
  return {
    configuration,
    nodes: [...new Map(nodes.map((node) => [node.name, node])).values()],
    properties: valuesOf(below(configuration, 'crm_config'), 'cluster_property_set'),
    primitives: below(configuration, 'resources', '*').flatMap((resource) =>
      primitivesIn(shared, resource, []),
    ),
  };
}

/** The parts of the configuration that many primitives draw on. */
function sharedIn(configuration: Element) {
  const references = below(configuration, 'tags', 'tag').flatMap((tag) =>
    tag.children.map((reference) => ({ member: idOf(reference), tag: idOf(tag) })),
  );
  return {
    templates: Map.groupBy(below(configuration, 'resources', 'template'), idOf),
    tags: Map.groupBy(references, ({ member }) => member),
    metaDefaults: valuesOf(below(configuration, 'rsc_defaults'), 'meta_attributes'),
    operationDefaults: valuesOf(below(configuration, 'op_defaults'), 'meta_attributes'),
  };
}

/** Replaces each `id-ref` by its target. One without a target stays. */
function resolve(configuration: Element): Element {
  const targets = new Map(descendants(configuration).map((element) => [idOf(element), element]));
  const resolved = (element: Element): Element => {
    const { 'id-ref': reference = '', ...own } = element.attributes;
    const target = targets.get(reference);
    if (target === undefined) return { ...element, children: element.children.map(resolved) };
    return {
      ...element,
      attributes: { ...target.attributes, ...own },
      children: target.children,
    };
  };
  return resolved(configuration);
}

export const hasRule = (set: Element): boolean => below(set, 'rule').length > 0;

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

export const isResource = ({ tag }: Element): boolean =>
  /^(primitive|group|clone|master|bundle)$/.test(tag);

/** `parents` has the innermost first. */
function primitivesIn(
  shared: ReturnType<typeof sharedIn>,
  resource: Element,
  parents: readonly Element[],
): readonly Primitive[] {
  if (!isResource(resource)) return [];
  // Each member searches its parents for settings, and must not wade through the other members.
  const parent = { ...resource, children: resource.children.filter((child) => !isResource(child)) };
  const inside = resource.children.flatMap((child) =>
    primitivesIn(shared, child, [parent, ...parents]),
  );
  if (inside.length > 0 || !/^(primitive|bundle)$/.test(resource.tag)) return inside;
  const template = shared.templates.get(resource.attributes['template'] ?? '') ?? [];
  const owners = [resource, ...template, ...parents];
  const {
    class: standard,
    provider,
    type,
  } = { ...template[0]?.attributes, ...resource.attributes };
  const meta = { ...shared.metaDefaults, ...valuesOf(owners, 'meta_attributes') };
  const ids = owners.map(idOf);
  const tags = ids.flatMap((id) => shared.tags.get(id) ?? []).map(({ tag }) => tag);
  const top = parents.at(-1) ?? resource;
  return [
    {
      id: idOf(resource),
      agent:
        [standard, standard === 'ocf' && provider, type].filter(Boolean).join(':') || resource.tag,
      parameters: valuesOf(owners, 'instance_attributes'),
      meta,
      utilization: valuesOf([resource, ...template], 'utilization'),
      operations: operationsOf(shared.operationDefaults, owners),
      names: [...ids, ...tags],
      top: idOf(top),
      within: withinOf(top, meta),
      ruled: owners.flatMap((owner) =>
        below(owner, 'instance_attributes').filter(hasRule).flatMap(namesIn),
      ),
    },
  ];
}

function withinOf({ tag }: Element, meta: Values): Primitive['within'] {
  if (tag === 'master' || (tag === 'clone' && isTrue(meta['promotable']))) return 'promotable';
  return tag === 'clone' || tag === 'bundle' ? tag : null;
}

/** The written operations come first. A start and a stop with the defaults follow, unless they are written. */
function operationsOf(defaults: Values, owners: readonly Element[]): readonly Values[] {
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

/** The names that a set gives values to. */
export const namesIn = (set: Element): readonly string[] =>
  below(set, 'nvpair').flatMap(({ attributes }) => attributes['name'] ?? []);

/** Whether it serves on one node at a time, so that a failover group can hold it. */
export function isSingle({ within, meta, parameters }: Primitive): boolean {
  if (within !== 'promotable') return within === null;
  // Old clusters have the options of a clone among its parameters.
  const options = { ...parameters, ...meta };
  const promoted = options['promoted-max'] ?? options['master-max'] ?? options['master_max'] ?? '1';
  return Number(promoted) <= 1;
}

export const isTrue = (text = ''): boolean => /^(true|yes|y|on|1)$/i.test(text);
export const isFalse = (text = ''): boolean => /^(false|no|n|off|0)$/i.test(text);

export const INFINITY = 1_000_000;

export function scoreOf(text = '0'): number {
  const score = Number.parseInt(text.replace(/inf(inity)?/i, String(INFINITY)), 10) || 0;
  return Math.max(-INFINITY, Math.min(INFINITY, score));
}

/**
 * A leading `!` inverts a pattern. An invalid pattern matches nothing, as in Pacemaker.
 * RE2 knows the classes of POSIX, and needs linear time for every pattern.
 */
export function matcherOf(pattern: string): (name: string) => boolean {
  try {
    const compiled = RE2JS.compile(pattern.replace(/^!/, ''));
    return (name) => compiled.matcher(name).find() !== pattern.startsWith('!');
  } catch {
    return () => false;
  }
}

export const matches = (pattern: string, name: string): boolean => matcherOf(pattern)(name);
