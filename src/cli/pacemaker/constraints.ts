/**
 * Reduces each constraint of a CIB to scores of nodes, or to pairs of primitives. A constraint that says more than
 * that has no equal.
 *
 * Reference: Pacemaker Explained, "Resource Constraints" and "Rules".
 */
import {
  type Cib,
  type CibNode,
  INFINITY,
  isFalse,
  matches,
  type Primitive,
  scoreOf,
} from './cib.ts';
import { below, descendants, type Element, idOf } from './element.ts';

export type Pair = readonly [first: Primitive, second: Primitive];

type Meaning =
  | {
      readonly kind: 'location';
      readonly primitives: readonly Primitive[];
      readonly scores: readonly NodeScore[];
    }
  | { readonly kind: 'together' | 'apart' | 'order'; readonly pairs: readonly Pair[] }
  | { readonly kind: 'no-equal'; readonly advice: string };

export type NodeScore = { readonly node: string; readonly score: number };
export type Constraint = Meaning & { readonly id: string };

const noEqual = (advice: string): Meaning => ({ kind: 'no-equal', advice });

export function readConstraints(cib: Cib): readonly Constraint[] {
  return below(cib.configuration, 'constraints', '*').map((element) => ({
    id: idOf(element),
    ...meaningOf(cib, element),
  }));
}

function meaningOf(cib: Cib, constraint: Element): Meaning {
  if (constraint.tag === 'rsc_location') return location(cib, constraint);
  if (!/^rsc_(colocation|order)$/.test(constraint.tag)) {
    return noEqual(
      'Holdfast has no tickets. Run one cluster at each site, and switch with `holdfast standby --cluster`.',
    );
  }
  const settings = [constraint, ...constraint.children].flatMap((child) =>
    Object.entries(child.attributes),
  );
  if (settings.some(([key, value]) => /(role|action)$/.test(key) && !/^start/i.test(value))) {
    return noEqual(
      'It names a role, or an action other than start. Use `needs`; stops run in reverse order.',
    );
  }
  if (settings.some(([key, value]) => key === 'require-all' && isFalse(value))) {
    return noEqual('A group cannot wait for any one of several. Name one group in `after`.');
  }
  const { kind, score, 'node-attribute': attribute = '#uname' } = constraint.attributes;
  if (constraint.tag === 'rsc_order') {
    const isMandatory =
      kind === undefined ? scoreOf(score ?? '1') !== 0 : /^mandatory$/i.test(kind);
    if (!isMandatory)
      return noEqual('Holdfast has no optional order. Use `needs` or `after` if it matters.');
    return { kind: 'order', pairs: pairsOf(cib, constraint) };
  }
  if (attribute !== '#uname')
    return noEqual('Nodes have no attributes. Give both groups the same `only`.');
  const strength = scoreOf(score);
  if (Math.abs(strength) < INFINITY) {
    return noEqual(
      'Holdfast has no optional colocation. Use `preferred`, or the strict `with` and `apart`.',
    );
  }
  return { kind: strength > 0 ? 'together' : 'apart', pairs: pairsOf(cib, constraint) };
}

const named = (cib: Cib, name = '') => cib.primitives.filter(({ names }) => names.includes(name));

/** Members of a sequential set relate to all later members. Each set relates to the next set. */
function pairsOf(cib: Cib, constraint: Element): readonly Pair[] {
  const cross = (firsts: readonly Primitive[], seconds: readonly Primitive[]) =>
    firsts.flatMap((first) =>
      seconds
        .filter((primitive) => primitive !== first)
        .map((primitive): Pair => [first, primitive]),
    );
  const { rsc, 'with-rsc': other, first = rsc, then: second = other } = constraint.attributes;
  if (first !== undefined) return cross(named(cib, first), named(cib, second));
  const membersOf = (set?: Element) => set?.children.map((child) => named(cib, idOf(child))) ?? [];
  return below(constraint, 'resource_set').flatMap((set, index, sets) => {
    const members = membersOf(set);
    const inside = members.flatMap((member, at) => cross(member, members.slice(at + 1).flat()));
    const onward = cross(members.flat(), membersOf(sets[index + 1]).flat());
    return isFalse(set.attributes['sequential']) ? onward : [...inside, ...onward];
  });
}

function location(cib: Cib, constraint: Element): Meaning {
  const { rsc, 'rsc-pattern': pattern, node, score } = constraint.attributes;
  const primitives =
    pattern === undefined
      ? [rsc, ...below(constraint, 'resource_set', '*').map(idOf)].flatMap((name) =>
          named(cib, name),
        )
      : cib.primitives.filter(({ top }) => matches(pattern, top));
  if (node !== undefined)
    return { kind: 'location', primitives, scores: [{ node, score: scoreOf(score) }] };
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
