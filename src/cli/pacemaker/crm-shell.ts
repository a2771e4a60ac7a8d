/**
 * Reads the output of `crm configure show` into the elements that the XML of the same cluster has.
 *
 * Reference: crm(8), section "configure".
 */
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
};
const KEYWORDS = [...Object.keys(SETS), 'op', 'op_params', 'op_meta', 'operations'];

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
  const lines = text
    .replace(/\\\r?\n/g, ' ')
    .split('\n')
    .map((line) => line.trim());
  const all = lines.filter((line) => !NO_STATEMENT.test(line)).flatMap(statement);
  if (all.length === 0) throw unreadable('the file is empty');
  const sections = nest(all).map((statement) => {
    const section = SECTIONS.find(([tags]) => tags.test(statement.tag))?.[1];
    return section === undefined ? statement : element(section, {}, [statement]);
  });
  return element('configuration', {}, sections);
}

/** The shell names the members of a group or clone. The XML holds them inside. */
function nest(all: readonly Element[]): readonly Element[] {
  // A bundle that is printed as XML repeats its primitive.
  const held = all.flatMap((statement) => below(statement, 'primitive')).map(idOf);
  const loose = new Set(all.filter((candidate) => !held.includes(idOf(candidate))));
  const isGroup = ({ tag }: Element) => Number(tag === 'group');
  const fill = (parent: Element): Element => {
    const children = parent.children.map((child) => {
      if (child.tag !== 'crmsh-ref') return child;
      const { id } = child.attributes;
      const member = all.find(
        (candidate) =>
          /^(primitive|group)$/.test(candidate.tag) && candidate.attributes['id'] === id,
      );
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
  const [verb = '', ...tokens] = split(line);
  const [id = '', ...rest] = tokens;
  switch (verb) {
    case 'xml':
      return parseXml(`<configuration>${line.slice(verb.length)}</configuration>`).children;
    case 'node': {
      const name = tokens.find((word) => !/^\$id=|:$/.test(word)) ?? '';
      const [uname = '', type = 'member'] = name.split(':');
      return element('node', { uname, type }, setsIn(rest));
    }
    case 'primitive':
    case 'rsc_template':
      return element(verb.replace('rsc_', ''), { id, ...agent(rest[0] ?? '') }, setsIn(rest));
    case 'group':
    case 'clone':
    case 'ms':
    case 'master':
    case 'bundle': {
      const names =
        verb === 'bundle'
          ? clauses(rest, ['primitive'])[1]?.slice(1, 2)
          : clauses(rest, KEYWORDS)[0];
      const members = plain(names ?? []).map((name) => element('crmsh-ref', { id: name }));
      return element(verb === 'ms' ? 'master' : verb, { id }, [...members, ...setsIn(rest)]);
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

/** Splits at blanks outside of quotes, and removes the quotes. */
function split(line: string): Words {
  const tokens = line.match(/(?:"(?:\\.|[^"\\])*"|'[^']*'|\S)+/g) ?? [];
  return tokens.map((word) =>
    word.replace(
      /"((?:\\.|[^"\\])*)"|'([^']*)'/g,
      (_, double, single) => single ?? double.replace(/\\"/g, '"'),
    ),
  );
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

function agent(text: string): Values {
  if (text.startsWith('@')) return { template: text.slice(1) };
  const [first = '', ...rest] = text.split(':');
  if (rest.length === 0) return { class: 'ocf', provider: 'heartbeat', type: first };
  if (first !== 'ocf') return { class: first, type: rest.join(':') };
  return { class: first, provider: rest.at(-2) || 'heartbeat', type: rest.at(-1) ?? '' };
}

function setsIn(tokens: Words): readonly Element[] {
  return clauses(tokens, KEYWORDS)
    .slice(1)
    .flatMap(([keyword = '', ...rest]) => {
      if (keyword === 'op') {
        return element('operations', {}, [
          element('op', { ...valuesIn(rest), name: rest[0] ?? '' }),
        ]);
      }
      const tag = SETS[keyword];
      return tag === undefined ? [] : attributeSet(tag, rest);
    });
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
  const attributes = {
    ...(id && { id }),
    ...(reference && { 'id-ref': reference }),
    ...(score && { score }),
  };
  return element(tag, attributes, [...rules, ...pairs, ...references]);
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
    ...(pattern ? [] : resourceSets(subject)),
    ...rules.map(rule),
  ]);
}

function rule([_, ...tokens]: Words): Element {
  const { $id: id, '$id-ref': reference } = valuesIn(tokens);
  if (reference !== undefined) return element('rule', { 'id-ref': reference });
  const terms = [...plain(tokens)];
  const score = terms[0]?.endsWith(':') ? (terms.shift() ?? '').slice(0, -1) : 'inf';
  const expressions = clauses(['and', ...terms], ['and', 'or'])
    .slice(1)
    .map(([, first = '', second = '', value = '']) => {
      if (first === 'date') return element('date_expression', {});
      if (/^(not_)?defined$/.test(first))
        return element('expression', { operation: first, attribute: second });
      return element('expression', {
        attribute: first,
        operation: second.replace(/^\w+:/, ''),
        value,
      });
    });
  const attributes = {
    [/^[+-]?(\d+|inf|infinity)$/i.test(score) ? 'score' : 'score-attribute']: score,
    'boolean-op': terms.includes('or') ? 'or' : 'and',
    ...(id && { id }),
  };
  return element('rule', attributes, expressions);
}

function relation(verb: string, id: string, tokens: Words): Element {
  const strength = /^(.*):$/.exec(tokens[0] ?? '')?.[1];
  const rest = tokens.slice(strength === undefined ? 0 : 1);
  const key = /^(mandatory|optional|serialize)$/i.test(strength ?? '') ? 'kind' : 'score';
  const attributes = { ...valuesIn(rest), id, ...(strength && { [key]: strength }) };
  return element(`rsc_${verb}`, attributes, resourceSets(rest));
}

/** `a ( b c ) d:stop` has three sets. Brackets make a set whose members do not depend on each other. */
function resourceSets(tokens: Words): readonly Element[] {
  const sets = tokens.join(' ').match(/\([^)]*\)|\[[^\]]*\]|[^()[\]{}]+/g) ?? [];
  return sets.flatMap((text) => {
    const inside = text.match(/[^\s()[\]]+/g) ?? [];
    const members = plain(inside).map((word) => word.split(':'));
    const action = members.map(([, verb]) => verb).find((verb) => verb && !/^start/i.test(verb));
    const attributes = {
      sequential: String(!/^[([]/.test(text)),
      'require-all': String(!text.startsWith('[')),
      ...(action && { action }),
      ...valuesIn(inside),
    };
    const references = members.map(([id = '']) => element('resource_ref', { id }));
    return members.length === 0 ? [] : [element('resource_set', attributes, references)];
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
