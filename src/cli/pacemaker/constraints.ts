/**
 * Reduces each constraint of a CIB to scores of nodes, or to links between primitives. A constraint that says more than
 * a group can say gets advice. It keeps its links as loose ones, because they may lead to an application's storage.
 *
 * Reference: Pacemaker Explained, "Resource Constraints" and "Rules".
 */
import {
  type Cib,
  type CibNode,
  INFINITY,
  isFalse,
  matcherOf,
  type Primitive,
  scoreOf,
} from './cib.ts';
import { below, descendants, type Element, idOf, type Values } from './element.ts';

/** The dependents run beside the providers, away from them, or after them. Both lists are in the order of the file. */
export type Link = {
  /** Only the first three become rules of the file. `unpromoted`: the dependents run beside a standby. */
  readonly kind: 'together' | 'apart' | 'order' | 'loose-colocation' | 'loose-order' | 'unpromoted';
  readonly dependents: readonly Primitive[];
  readonly providers: readonly Primitive[];
  /** Why the file cannot say this. */
  readonly advice?: string;
};

export type NodeScore = { readonly node: string; readonly score: number };
export type Location = {
  readonly kind: 'location';
  readonly primitives: readonly Primitive[];
  readonly scores: readonly NodeScore[];
};

type Meaning =
  | Location
  | { readonly kind: 'relation'; readonly links: readonly Link[] }
  | { readonly kind: 'no-equal'; readonly advice: string };

export type Constraint = Meaning & { readonly id: string };

/** Finds the primitives that an id stands for. */
type Named = (id: string) => readonly Primitive[];

/** One end of a link. `state` is its role in a colocation, and its action in an order. */
type Side = { readonly primitives: readonly Primitive[]; readonly state: string | undefined };

const noEqual = (advice: string): Meaning => ({ kind: 'no-equal', advice });
const isServing = (role = 'started') => /^(started|master|promoted)$/i.test(role);
const isUnpromoted = (role = '') => /^(slave|unpromoted)$/i.test(role);
const isStarting = (action = 'start') => /^(start|promote)$/i.test(action);

export function readConstraints(cib: Cib): readonly Constraint[] {
  const index = new Map<string, Primitive[]>();
  for (const primitive of cib.primitives) {
    for (const name of new Set(primitive.names))
      index.getOrInsertComputed(name, () => []).push(primitive);
  }
  return below(cib.configuration, 'constraints', '*').map((element) => ({
    id: idOf(element),
    ...meaningOf(cib, element, (id) => index.get(id) ?? []),
  }));
}

function meaningOf(cib: Cib, constraint: Element, named: Named): Meaning {
  switch (constraint.tag) {
    case 'rsc_location':
      return location(cib, constraint, named);
    case 'rsc_colocation':
      return { kind: 'relation', links: colocationLinks(constraint, named) };
    case 'rsc_order':
      return { kind: 'relation', links: orderLinks(constraint, named) };
    case 'rsc_ticket':
      return noEqual(
        'Holdfast has no tickets. Run one cluster at each site, and switch with `holdfast standby --cluster`.',
      );
    default:
      return noEqual(`The import does not know <${constraint.tag}>.`);
  }
}

/** Within a set, each member depends on the one before it. But a set depends on the set after it. */
function colocationLinks(constraint: Element, named: Named): readonly Link[] {
  const { attributes } = constraint;
  const { rsc, 'with-rsc': other = '', 'rsc-role': role, 'with-rsc-role': otherRole } = attributes;
  if (rsc !== undefined) {
    const dependent = { primitives: named(rsc), state: role };
    return [colocation(attributes, dependent, { primitives: named(other), state: otherRole })];
  }
  return setsOf(constraint, 'role', named).flatMap(({ settings, members, whole }, index, sets) => {
    // Being apart is not transitive, so each member is linked to all before it.
    const isApart = scoreOf(settings['score']) < 0;
    const inside = members.slice(1).map((member, at) => {
      const earlier = members
        .slice(isApart ? 0 : at, at + 1)
        .flatMap(({ primitives }) => primitives);
      return colocation(settings, member, { ...member, primitives: earlier });
    });
    const next = sets[index + 1];
    if (next === undefined) return inside;
    return [
      ...inside,
      colocation({ ...next.settings, score: attributes['score'] ?? '0' }, whole, next.whole),
    ];
  });
}

function colocation(settings: Values, dependent: Side, provider: Side): Link {
  const sides = { dependents: dependent.primitives, providers: provider.primitives };
  const loose = (advice: string): Link => ({ kind: 'loose-colocation', ...sides, advice });
  const score = scoreOf(settings['score']);
  const optional =
    'Holdfast has no optional colocation. Use `preferred`, or the strict `with` and `apart`.';
  const hasAttribute = (settings['node-attribute'] ?? '#uname') !== '#uname';
  const unlinked = (advice: string): Link => ({ ...loose(advice), dependents: [] });
  if (isUnpromoted(provider.state) && score > 0) {
    const advice =
      'Nothing can use the standby of a mirror or a database. For queries, see docs/configure/postgresql.md.';
    return { kind: 'unpromoted', ...sides, advice };
  }
  if (!isServing(dependent.state) || !isServing(provider.state))
    return loose(
      'It names a role that does not serve. A group runs only beside its promoted side.',
    );
  const weak = score < 0 ? unlinked : loose;
  if (hasAttribute) return weak('Nodes have no attributes. Give both groups the same `only`.');
  if (Math.abs(score) < INFINITY) return weak(optional);
  if (isFalse(settings['require-all'])) return weak(ANY_ONE);
  return { kind: score > 0 ? 'together' : 'apart', ...sides };
}

const ANY_ONE = 'A group cannot wait for any one of several. Name one group in `after`.';

function orderLinks(constraint: Element, named: Named): readonly Link[] {
  const { attributes } = constraint;
  const {
    first,
    then = '',
    'first-action': action,
    'then-action': thenAction = action,
  } = attributes;
  if (first !== undefined) {
    const later = { primitives: named(then), state: thenAction };
    return [order(attributes, { primitives: named(first), state: action }, later)];
  }
  return setsOf(constraint, 'action', named).flatMap(
    ({ settings, members, whole }, index, sets) => {
      const inside = members
        .slice(1)
        .map((member, at) => order(settings, members[at] ?? member, member));
      const next = sets[index + 1];
      if (next === undefined) return inside;
      const between = { ...attributes, 'require-all': settings['require-all'] ?? 'true' };
      return [...inside, order(between, members.at(-1) ?? whole, next.members[0] ?? next.whole)];
    },
  );
}

function order({ kind, score = '1', 'require-all': all }: Values, first: Side, then: Side): Link {
  const isBackwards = !isStarting(first.state) && !isStarting(then.state);
  const [provider, dependent] = isBackwards ? [then, first] : [first, then];
  const sides = { dependents: dependent.primitives, providers: provider.primitives };
  const loose = (advice: string): Link => ({ kind: 'loose-order', ...sides, advice });
  if (!isStarting(first.state) || !isStarting(then.state))
    return loose(
      'It orders a stop or a demotion. A group stops in the reverse order of its start.',
    );
  if (isFalse(all)) return loose(ANY_ONE);
  const isMandatory = kind === undefined ? scoreOf(score) !== 0 : /^mandatory$/i.test(kind);
  if (isMandatory) return { kind: 'order', ...sides };
  return loose('Holdfast has no optional order. Use `needs` or `after` if it matters.');
}

/** `members` is empty for a set whose members do not depend on each other. */
function setsOf(constraint: Element, key: 'role' | 'action', named: Named) {
  return below(constraint, 'resource_set').map((set) => {
    const state = set.attributes[key];
    const all = below(set, 'resource_ref').map(
      (member): Side => ({ primitives: named(idOf(member)), state }),
    );
    return {
      settings: { ...constraint.attributes, ...set.attributes },
      members: isFalse(set.attributes['sequential'])
        ? []
        : all.filter(({ primitives }) => primitives.length > 0),
      whole: { primitives: all.flatMap(({ primitives }) => primitives), state },
    };
  });
}

function location(cib: Cib, constraint: Element, named: Named): Meaning {
  const { rsc = [], 'rsc-pattern': pattern, node, score } = constraint.attributes;
  if (idOf(constraint).startsWith('drbd-fence-by-handler')) {
    return noEqual(
      "DRBD's fence handler has written it, because a peer is outdated. Copy the data from the node that it allows.",
    );
  }
  if (
    ![constraint, ...constraint.children].every(({ attributes }) => isServing(attributes['role']))
  )
    return noEqual(
      'It places a role that does not serve. Name the two nodes in `legs` or `nodes`.',
    );
  const isMatch = pattern === undefined ? null : matcherOf(pattern);
  const primitives = isMatch
    ? cib.primitives.filter(({ top }) => isMatch(top))
    : [rsc, below(constraint, 'resource_set', '*').map(idOf)].flat().flatMap(named);
  if (node !== undefined) {
    if (!cib.nodes.some(({ name }) => name === node))
      return noEqual(`${node} is no node of the cluster.`);
    return { kind: 'location', primitives, scores: [{ node, score: scoreOf(score) }] };
  }
  const rules = below(constraint, 'rule');
  if (
    !rules
      .flatMap((rule) => [rule, ...descendants(rule)])
      .every((element) => isConstant(cib, element))
  ) {
    return noEqual(
      'Its rule depends on the time, on a measured attribute or on a comparison. ' +
        'Use `only` and `never`, `gateway` of a floating-ip for ping, or `failback` for a time window.',
    );
  }
  const scores = rules.flatMap((rule) =>
    cib.nodes
      .filter((cibNode) => holds(rule, cibNode))
      .map(({ name }) => ({ node: name, score: scoreOf(rule.attributes['score']) })),
  );
  return { kind: 'location', primitives, scores };
}

function attributeOf({ name, attributes }: CibNode, attribute = ''): string | undefined {
  return new Map(Object.entries({ ...attributes, '#uname': name, '#kind': 'cluster' })).get(
    attribute,
  );
}

/** Whether the configuration alone decides this part of a rule. */
function isConstant({ nodes }: Cib, { tag, attributes }: Element): boolean {
  if (tag === 'rule') return attributes['score-attribute'] === undefined;
  const { attribute, operation = '', 'value-source': source = 'literal' } = attributes;
  const isSet = nodes.some((node) => attributeOf(node, attribute) !== undefined);
  return isSet && source === 'literal' && /^(eq|ne|defined|not_defined)$/.test(operation);
}

function holds({ tag, attributes, children }: Element, node: CibNode): boolean {
  if (tag === 'rule') {
    const results = children.map((child) => holds(child, node));
    return attributes['boolean-op'] === 'or' ? results.includes(true) : !results.includes(false);
  }
  const { attribute, operation, value = '' } = attributes;
  const actual = attributeOf(node, attribute);
  if (operation === 'defined') return actual !== undefined;
  if (operation === 'not_defined') return actual === undefined;
  return (actual?.toLowerCase() === value.toLowerCase()) === (operation === 'eq');
}
