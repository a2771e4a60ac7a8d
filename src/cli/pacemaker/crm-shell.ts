/**
 * Reads the output of `crm configure show` into the elements that the XML of the same cluster has.
 *
 * A word that has no place in that XML becomes an attribute of its element, so that the import names it.
 *
 * Reference: crm(8), section "configure".
 */
import { HoldfastError } from '../../lib/error.ts';
import { defined } from '../../lib/map.ts';
import {
  below,
  type Element,
  element,
  idOf,
  parseXml,
  unreadable,
  type Values,
} from './element.ts';

type Words = readonly string[];

const SETS: Values = {
  params: 'instance_attributes',
  attributes: 'instance_attributes',
  meta: 'meta_attributes',
  utilization: 'utilization',
  op_params: 'instance_attributes',
  op_meta: 'meta_attributes',
};
const KEYWORDS = [...Object.keys(SETS), 'op', 'operations'];

/** Empty lines, comments, and the shell's own coloured messages. */
const NO_STATEMENT = /^($|#|\S*(INFO|WARNING)\S*:)/;

/** The section of the configuration for each tag. Other tags are sections themselves. */
const SECTIONS = [
  [/^node$/, 'nodes'],
  [/^(primitive|template|group|clone|master|bundle)$/, 'resources'],
  [/^rsc_(location|colocation|order|ticket)$/, 'constraints'],
  [/^cluster_property_set$/, 'crm_config'],
  [/^tag$/, 'tags'],
  [/^alert$/, 'alerts'],
  [/^acl_/, 'acls'],
] as const;

/** Returns the element `configuration`. @throws {HoldfastError} IMPORT_UNREADABLE */
export function parseCrmShell(text: string): Element {
  const all = statementsIn(text).flatMap(({ line, number }) => {
    try {
      return statement(line);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'IMPORT_UNREADABLE') throw error;
      throw unreadable(`line ${number}: ${error.context.detail}`);
    }
  });
  if (all.length === 0) throw unreadable('the file is empty');
  const sections = nest(all).map((statement) => {
    const section = SECTIONS.find(([tags]) => tags.test(statement.tag))?.[1];
    return section === undefined ? statement : element(section, {}, [statement]);
  });
  return element('configuration', {}, sections);
}

/** A backslash at the end of a line continues the statement. `number` is that of its first line. */
function statementsIn(text: string): readonly { line: string; number: number }[] {
  const statements: { line: string; number: number }[] = [];
  let open: (typeof statements)[number] | undefined;
  text.split(/\r\n|\r|\n/).forEach((raw, index) => {
    const line = raw.trim();
    if (open === undefined) {
      if (NO_STATEMENT.test(line)) return;
      open = { line: '', number: index + 1 };
      statements.push(open);
    }
    if (line.endsWith('\\')) open.line += `${raw.trimEnd().slice(0, -1)} `;
    else {
      open.line += raw;
      open = undefined;
    }
  });
  return statements;
}

/** The shell names the members of a group or clone. The XML holds them inside. */
function nest(all: readonly Element[]): readonly Element[] {
  // A bundle that is printed as XML repeats its primitive.
  const held = new Set(all.flatMap((statement) => below(statement, 'primitive')).map(idOf));
  const members = Map.groupBy(
    all.filter(({ tag }) => /^(primitive|group)$/.test(tag)),
    idOf,
  );
  const loose = new Set(all.filter((candidate) => !held.has(idOf(candidate))));
  const isGroup = ({ tag }: Element) => Number(tag === 'group');
  const fill = (parent: Element): Element => {
    const children = parent.children.map((child) => {
      if (child.tag !== 'crmsh-ref') return child;
      const id = idOf(child);
      const [member] = members.get(id) ?? [];
      if (member === undefined || member === parent || !loose.delete(member)) {
        throw unreadable(`${parent.attributes['id']} names ${id}, which is missing or used twice`);
      }
      if (isGroup(parent) && isGroup(member)) {
        throw unreadable(`the group ${idOf(parent)} names ${id}, which is a group too`);
      }
      return fill(member);
    });
    return { ...parent, children };
  };
  const filled = new Map<Element, Element>();
  for (const statement of all.toSorted((a, b) => isGroup(a) - isGroup(b))) {
    if (loose.has(statement)) filled.set(statement, fill(statement));
  }
  return [...loose].flatMap((statement) => filled.get(statement) ?? []);
}

function statement(line: string): Element | readonly Element[] {
  const xml = /^\s*xml\s(.*)/s.exec(line)?.[1];
  if (xml !== undefined) return parseXml(`<configuration>${xml}</configuration>`).children;
  const [verb = '', ...tokens] = split(line);
  const [id = '', ...rest] = tokens;
  const [head = []] = clauses(rest, KEYWORDS);
  switch (verb) {
    case 'node': {
      const name = tokens.find((word) => !/^\$id=|:$/.test(word)) ?? '';
      const [uname = '', type = 'member'] = name.split(':');
      const others = attributesIn(head.filter((word) => word !== name));
      return element('node', { ...others, uname, type }, setsIn(rest));
    }
    case 'primitive':
    case 'rsc_template':
      return element(
        verb.replace('rsc_', ''),
        { ...attributesIn(head.slice(1)), id, ...agent(head[0] ?? '') },
        setsIn(rest),
      );
    case 'group':
    case 'clone':
    case 'ms':
    case 'master':
    case 'bundle': {
      const names = verb === 'bundle' ? clauses(rest, ['primitive'])[1]?.slice(1, 2) : head;
      const members = plain(names ?? []).map((name) => element('crmsh-ref', { id: name }));
      return element(verb === 'ms' ? 'master' : verb, { ...valuesIn(head), id }, [
        ...members,
        ...setsIn(rest),
      ]);
    }
    case 'location':
      return location(id, rest);
    case 'colocation':
    case 'order':
      return relation(verb, id, rest);
    case 'property':
      return attributeSet('cluster_property_set', tokens);
    case 'rsc_defaults':
    case 'op_defaults':
      return element(verb, {}, [attributeSet('meta_attributes', tokens)]);
    case 'fencing_topology':
      return element('fencing-topology', {}, fencingLevels(tokens));
    case 'tag':
      return element(
        verb,
        { id: id.replace(/:$/, '') },
        rest.map((reference) => element('obj_ref', { id: reference })),
      );
    case 'role':
    case 'user':
      return element(`acl_${verb}`, { id });
    case 'rsc_ticket':
    case 'alert':
    case 'acl_target':
    case 'acl_group':
      return element(verb, { id });
    default:
      throw unreadable(`the crm shell has no statement ${JSON.stringify(verb.slice(0, 40))}`);
  }
}

/** Splits at blanks outside of quotes, and removes the quotes. A word that is only `#` begins a comment. */
function split(line: string): Words {
  const words: string[] = [];
  let word: string | null = null;
  for (const [piece, double, single] of `${line} `.matchAll(
    /"([^"\\]*(?:\\.[^"\\]*)*)"|'([^']*)'|\s+|[^\s"']+|./gs,
  )) {
    if (piece === '#' && word === null) break;
    if (piece === '"' || piece === "'") throw unreadable(`a quote (${piece}) is not closed`);
    if (!/^\s/.test(piece))
      word = (word ?? '') + (single ?? double?.replaceAll('\\"', '"') ?? piece);
    else if (word !== null) {
      words.push(word);
      word = null;
    }
  }
  return words;
}

/** Cuts before each keyword. The first clause holds the words before the first keyword. */
function clauses(tokens: Words, keywords: Words): readonly Words[] {
  const found: string[][] = [[]];
  for (const word of tokens) {
    if (keywords.includes(word)) found.push([]);
    found.at(-1)?.push(word);
  }
  return found;
}

const plain = (tokens: Words): Words => tokens.filter((word) => !word.includes('='));

/** The words of the form `name=value`. */
function valuesIn(tokens: Words): Values {
  const matches = tokens.map((word) => /^([^=]+)=(.*)$/s.exec(word));
  return Object.fromEntries(matches.flatMap((match) => (match ? [[match[1], match[2]]] : [])));
}

/** As `valuesIn`, and each other word as a name without a value. */
function attributesIn(tokens: Words): Values {
  return { ...Object.fromEntries(plain(tokens).map((word) => [word, ''])), ...valuesIn(tokens) };
}

function agent(text: string): Values {
  if (text.startsWith('@')) return { template: text.slice(1) };
  const [first = '', ...rest] = text.split(':');
  if (rest.length === 0) return { class: 'ocf', provider: 'heartbeat', type: first };
  if (first !== 'ocf') return { class: first, type: rest.join(':') };
  return { class: first, provider: rest.at(-2) || 'heartbeat', type: rest.at(-1) ?? '' };
}

function setsIn(tokens: Words): readonly Element[] {
  const sets: Element[] = [];
  const operations: { attributes: Values; sets: Element[] }[] = [];
  let shared: Values = {};
  for (const [keyword = '', ...rest] of clauses(tokens, KEYWORDS).slice(1)) {
    if (keyword === 'operations') shared = withoutDollars(attributesIn(rest));
    else if (keyword === 'op')
      operations.push({
        attributes: { ...withoutDollars(attributesIn(rest.slice(1))), name: rest[0] ?? '' },
        sets: [],
      });
    else {
      const owner = keyword.startsWith('op_') ? operations.at(-1)?.sets : undefined;
      (owner ?? sets).push(attributeSet(SETS[keyword] ?? keyword, rest));
    }
  }
  const written = operations.map((op) => element('op', op.attributes, op.sets));
  if (written.length === 0 && Object.keys(shared).length === 0) return sets;
  return [...sets, element('operations', shared, written)];
}

/** The shell writes `$id` and `$role` for the attributes `id` and `role`. */
function withoutDollars(values: Values): Values {
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key.replace(/^\$/, ''), value]),
  );
}

function attributeSet(tag: string, tokens: Words): Element {
  const { $id: id, '$id-ref': reference, ...values } = valuesIn(tokens);
  const pairs = Object.entries(values).map(([key, value]) => {
    const [, pairId, name = key] = /^\$(.+):(.+)$/.exec(key) ?? [];
    return element('nvpair', { name, value, ...(pairId && { id: pairId }) });
  });
  const references = plain(tokens)
    .filter((word) => word.startsWith('@'))
    .map((word) => {
      const [target = '', name] = word.slice(1).split(':');
      return element('nvpair', { 'id-ref': target, ...(name && { name }) });
    });
  const score = /^(\d+|inf):$/.exec(tokens[0] ?? '')?.[1];
  const rules = tokens.includes('rule') ? [element('rule', {})] : [];
  // The first word may be the set's id or score, and the words of a rule are no settings.
  const bare = plain(tokens)
    .filter(
      (word) =>
        rules.length === 0 && !word.startsWith('@') && !(word === tokens[0] && word.endsWith(':')),
    )
    .map((name) => element('nvpair', { name }));
  const attributes = {
    ...(id && { id }),
    ...(reference && { 'id-ref': reference }),
    ...(score && { score }),
  };
  return element(tag, attributes, [...rules, ...pairs, ...references, ...bare]);
}

function location(id: string, tokens: Words): Element {
  const [head = [], ...rules] = clauses(tokens, ['rule']);
  const subject = [...plain(head)];
  const [score = '', node = ''] = rules.length === 0 ? subject.splice(-2) : [];
  const pattern = /^\/(.*)\/$/.exec(subject[0] ?? '')?.[1];
  const attributes = {
    ...valuesIn(head),
    id,
    ...(node && { node, score: score.slice(0, -1) }),
    ...(pattern && { 'rsc-pattern': pattern }),
  };
  return element('rsc_location', attributes, [
    ...(pattern ? [] : resourceSets(subject, 'role')),
    ...rules.map(rule),
  ]);
}

function rule([_, ...tokens]: Words): Element {
  const { 'id-ref': reference, ...others } = withoutDollars(valuesIn(tokens));
  if (reference !== undefined) return element('rule', { 'id-ref': reference });
  const terms = [...plain(tokens)];
  const score = terms[0]?.endsWith(':') ? (terms.shift() ?? '').slice(0, -1) : 'inf';
  const expressions = clauses(['and', ...terms], ['and', 'or'])
    .slice(1)
    .map(([, first = '', second = '', value = '', ...more]) => {
      if (first === 'date') return element('date_expression', {});
      if (/^(not_)?defined$/.test(first))
        return element('expression', {
          ...attributesIn([value, ...more].filter(Boolean)),
          operation: first,
          attribute: second,
        });
      return element('expression', {
        ...attributesIn(more),
        ...(second.includes(':') && { type: second.replace(/:.*/, '') }),
        attribute: first,
        operation: second.replace(/^\w+:/, ''),
        value,
      });
    });
  const attributes = {
    [/^[+-]?(\d+|inf|infinity)$/i.test(score) ? 'score' : 'score-attribute']: score,
    'boolean-op': terms.includes('or') ? 'or' : 'and',
    ...others,
  };
  return element('rule', attributes, expressions);
}

function relation(verb: string, id: string, tokens: Words): Element {
  const strength = /^(.*):$/.exec(tokens[0] ?? '')?.[1];
  const rest = tokens.slice(strength === undefined ? 0 : 1);
  const isKind = verb === 'order' && /^(mandatory|optional|serialize)$/i.test(strength ?? '');
  const weight = isKind ? { kind: strength } : { score: strength?.replace(/^mandatory$/i, 'inf') };
  const own = valuesIn(rest.join(' ').replace(BRACKETS, ' ').split(' '));
  const attributes = { ...own, id, ...defined(weight) };
  return element(
    `rsc_${verb}`,
    attributes,
    resourceSets(rest, verb === 'order' ? 'action' : 'role'),
  );
}

const BRACKETS = /\([^()]*\)|\[[^[\]]*\]/g;

/**
 * `a ( b c ) d:stop` has three sets. Brackets make a set whose members do not depend on each other. Outside of them, a
 * new set begins where the role or the action changes. Two plain members are the two sides of a simple constraint.
 */
function resourceSets(tokens: Words, key: 'role' | 'action'): readonly Element[] {
  const parts = tokens.join(' ').match(new RegExp(`${BRACKETS.source}|[^()[\\]{}]+`, 'g')) ?? [];
  const isPair = parts.length === 1 && plain(tokens).length === 2;
  return parts.flatMap((text) => {
    const inside = text.match(/[^\s()[\]]+/g) ?? [];
    const isBracketed = /^[([]/.test(text);
    const runs: { state: string | undefined; ids: string[] }[] = [];
    for (const [id = '', state] of plain(inside).map((word) => word.split(':'))) {
      const last = runs.at(-1);
      if (last && (isBracketed || (last.state === state && !isPair))) {
        last.ids.push(id);
        last.state ??= state;
      } else runs.push({ state, ids: [id] });
    }
    const settings = isBracketed && {
      sequential: 'false',
      'require-all': String(text.startsWith('(')),
      ...valuesIn(inside),
    };
    return runs.map(({ state, ids }) =>
      element(
        'resource_set',
        { ...(state && { [key]: state }), ...settings },
        ids.map((id) => element('resource_ref', { id })),
      ),
    );
  });
}

/** `node1: ipmi pdu-a,pdu-b` gives node1 two levels. Levels without a node apply to all. */
function fencingLevels(tokens: Words): readonly Element[] {
  let target: Values = { 'target-pattern': '.' };
  let index = 0;
  return tokens.flatMap((word) => {
    if (!word.includes(':')) {
      index += 1;
      return element('fencing-level', { ...target, index: String(index), devices: word });
    }
    const pattern = /^pattern:(.*)/.exec(word)?.[1];
    const [, attribute, value = ''] = /^attr:(.*)=(.*)/.exec(word) ?? [];
    if (attribute) target = { 'target-attribute': attribute, 'target-value': value };
    else target = pattern ? { 'target-pattern': pattern } : { target: word.slice(0, -1) };
    index = 0;
    return [];
  });
}
