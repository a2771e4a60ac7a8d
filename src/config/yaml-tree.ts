/**
 * Builds the values of a YAML text, together with the place and the spelling of each.
 *
 * It takes one document with the tags of the core schema, aliases and `<<`. All keys are text. An alias shares its
 * anchor's value, but counts towards the limits as if it were written out, because the readers will visit it again.
 */
import {
  COLLECTION_STYLE,
  EVENT_ID,
  type Event,
  getScalarValue,
  type MappingEvent,
  SCALAR_STYLE,
  type ScalarEvent,
  type SequenceEvent,
} from 'js-yaml';
import { assert } from '../lib/assert.ts';
import { LIMITS, type Limit, limitText } from '../lib/limits.ts';
import { failure, type Result, success } from '../lib/result.ts';
import { plainValue, type Scalar } from './scalars.ts';
import { eventsOf, type ParserError } from './yaml-events.ts';

/** `start` and `end` are offsets in the text. They include the quotes. */
export type ScalarNode = {
  readonly kind: 'scalar';
  readonly start: number;
  readonly end: number;
  readonly value: Scalar;
  readonly text: string;
  /** `plain-in-brackets` ends at a comma. `quoted` includes the blocks after `|` and `>`. */
  readonly style: 'plain' | 'plain-in-brackets' | 'quoted';
};
export type Entry = { readonly key: ScalarNode; readonly node: YamlNode };
type Placed = { readonly start: number; readonly value: unknown };
export type WrittenNode =
  | ScalarNode
  | (Placed & { readonly kind: 'list'; readonly items: readonly YamlNode[] })
  | (Placed & { readonly kind: 'map'; readonly entries: ReadonlyMap<string, Entry> });
/** The values that `<<` brings into a map are aliases too. */
export type YamlNode =
  WrittenNode | (Placed & { readonly kind: 'alias'; readonly target: WrittenNode });

export type SyntaxMistake = {
  readonly code: 'CONFIG_SYNTAX';
  readonly offset: number;
  readonly detail: string;
  readonly remedy: string;
};

/** The tree is null for a text without content. */
export function treeOf(text: string): Result<YamlNode | null, ParserError | SyntaxMistake> {
  const events = eventsOf(text);
  if (!events.ok) return events;
  try {
    return success(new TreeBuilder(text, events.value).document());
  } catch (error) {
    if (error instanceof Refusal) return failure(error.mistake);
    throw error;
  }
}

export function written(node: YamlNode): WrittenNode {
  return node.kind === 'alias' ? node.target : node;
}

/** Looks through an alias. */
export function childOf(parent: YamlNode, key: string | number): YamlNode | undefined {
  const node = written(parent);
  if (node.kind === 'map') return node.entries.get(String(key))?.node;
  return node.kind === 'list' && typeof key === 'number' ? node.items[key] : undefined;
}

/** Ends the recursion of the builder. It never leaves this file. */
class Refusal extends Error {
  readonly mistake: SyntaxMistake;

  constructor(offset: number, detail: string, remedy: string) {
    super(detail);
    this.mistake = { code: 'CONFIG_SYNTAX', offset, detail, remedy };
  }
}

const CORE_TAG = /^!(?:!|<tag:yaml\.org,2002:)(str|int|float|bool|null|merge|map|seq)>?$/;
/** The parser's offset for a part that is not there. */
const ABSENT = -1;

type NodeEvent = ScalarEvent | SequenceEvent | MappingEvent;
type Anchor = { readonly node: WrittenNode; readonly values: number; readonly bytes: number };

class TreeBuilder {
  readonly #text: string;
  readonly #events: readonly Event[];
  readonly #anchors = new Map<string, Anchor>();
  #next = 0;
  /** The end of the last value. An empty value has no offset of its own. */
  #offset = 0;
  #values = 0;
  #bytes = 0;
  #depth = 0;

  constructor(text: string, events: readonly Event[]) {
    this.#text = text;
    this.#events = events;
  }

  document(): YamlNode | null {
    if (this.#events.length === 0) return null;
    this.#next = 1;
    const root = this.#node(false);
    if (this.#next + 1 === this.#events.length) return root;
    const marker = this.#text.slice(this.#offset).search(/^(---|\.\.\.)/m);
    const offset = this.#offset + Math.max(0, marker);
    throw new Refusal(offset, 'a second YAML document begins here', 'remove the line `---`');
  }

  #node(isInBrackets: boolean): YamlNode {
    const event = this.#events[this.#next++];
    assert(
      event !== undefined && event.type !== EVENT_ID.DOCUMENT && event.type !== EVENT_ID.POP,
      'the parser gives a value here',
    );
    if (event.type === EVENT_ID.ALIAS) return this.#alias(event.anchorStart, event.anchorEnd);
    const values = this.#values;
    const bytes = this.#bytes;
    const tag = this.#tag(event);
    let node: WrittenNode;
    if (event.type === EVENT_ID.SCALAR) node = this.#scalar(event, tag, isInBrackets);
    else node = this.#collection(event);
    this.#count(node.start, 1, node.kind === 'scalar' ? node.text.length : 0);
    if (event.anchorStart !== ABSENT) {
      const anchor = { node, values: this.#values - values, bytes: this.#bytes - bytes };
      this.#anchors.set(this.#text.slice(event.anchorStart, event.anchorEnd), anchor);
    }
    return node;
  }

  #tag({ tagStart, tagEnd }: NodeEvent): string | null {
    if (tagStart === ABSENT) return null;
    const tag = this.#text.slice(tagStart, tagEnd);
    const name = tag === '!' ? 'str' : CORE_TAG.exec(tag)?.[1];
    if (name !== undefined) return name;
    throw new Refusal(tagStart, 'this value begins with a special character', 'put it in quotes');
  }

  #scalar(event: ScalarEvent, tag: string | null, isInBrackets: boolean): ScalarNode {
    const { style, valueStart, valueEnd } = event;
    const isEmpty = valueStart === ABSENT;
    const text = isEmpty ? '' : getScalarValue(this.#text, event);
    const isPlain = style === SCALAR_STYLE.PLAIN;
    const quote =
      style === SCALAR_STYLE.SINGLE_QUOTED || style === SCALAR_STYLE.DOUBLE_QUOTED ? 1 : 0;
    const start = isEmpty ? this.#offset : valueStart - quote;
    if (!isEmpty) this.#offset = valueEnd + quote;
    const isText = tag === null ? !isPlain : tag === 'str';
    const plainStyle = isInBrackets ? 'plain-in-brackets' : 'plain';
    return {
      kind: 'scalar',
      start,
      end: this.#offset,
      value: isText ? text : plainValue(text),
      text,
      style: isPlain ? plainStyle : 'quoted',
    };
  }

  #alias(nameStart: number, nameEnd: number): YamlNode {
    const name = this.#text.slice(nameStart, nameEnd);
    const anchor = this.#anchors.get(name);
    const start = nameStart - 1;
    if (anchor === undefined) {
      const remedy = 'write the value itself; if it begins with *, put it in quotes';
      throw new Refusal(start, 'no anchor before this alias has its name', remedy);
    }
    this.#offset = nameEnd;
    this.#count(start, anchor.values, anchor.bytes);
    return { kind: 'alias', start, value: anchor.node.value, target: anchor.node };
  }

  #collection(event: SequenceEvent | MappingEvent): WrittenNode {
    this.#depth += 1;
    if (this.#depth > LIMITS.nesting.most) throw excess(event.start, LIMITS.nesting);
    const node = event.type === EVENT_ID.SEQUENCE ? this.#list(event) : this.#map(event);
    this.#depth -= 1;
    return node;
  }

  #list({ start, style }: SequenceEvent): WrittenNode {
    const items: YamlNode[] = [];
    this.#offset = start;
    while (this.#hasMore()) items.push(this.#node(style === COLLECTION_STYLE.FLOW));
    return { kind: 'list', start, items, value: items.map(({ value }) => value) };
  }

  #map({ start, style }: MappingEvent): WrittenNode {
    const entries = new Map<string, Entry>();
    const own = new Set<string>();
    while (this.#hasMore()) {
      const key = this.#node(style === COLLECTION_STYLE.FLOW);
      if (key.kind !== 'scalar')
        throw new Refusal(key.start, 'this key is not a text', 'put it in quotes');
      if (own.has(key.text)) {
        const remedy = 'remove one, or begin a new list item with "- "';
        throw new Refusal(key.start, 'this key occurs twice', remedy);
      }
      own.add(key.text);
      const node = this.#node(style === COLLECTION_STYLE.FLOW);
      if (key.text === '<<' && key.style !== 'quoted') merge(entries, node);
      else entries.set(key.text, { key, node });
      if (entries.size > LIMITS.mapKeys.most) throw excess(key.start, LIMITS.mapKeys);
    }
    const pairs: [string, unknown][] = [];
    entries.forEach(({ node }, key) => void pairs.push([key, node.value]));
    return { kind: 'map', start, entries, value: Object.fromEntries(pairs) };
  }

  /** Also steps over the end of the list or map. */
  #hasMore(): boolean {
    if (this.#events[this.#next]?.type !== EVENT_ID.POP) return true;
    this.#next += 1;
    return false;
  }

  #count(offset: number, values: number, bytes: number): void {
    this.#values += values;
    this.#bytes += bytes;
    if (this.#values > LIMITS.expandedValues.most) throw excess(offset, LIMITS.expandedValues);
    if (this.#bytes > LIMITS.expandedBytes.most) throw excess(offset, LIMITS.expandedBytes);
  }
}

/** A key of the map itself wins over a merged one, and an earlier map of a list over a later one. */
function merge(entries: Map<string, Entry>, given: YamlNode): void {
  const list = written(given);
  for (const from of list.kind === 'list' ? list.items : [given]) {
    const { start } = from;
    const map = written(from);
    if (map.kind !== 'map')
      throw new Refusal(start, '`<<` can only merge maps', 'name an anchor that has keys below it');
    for (const [name, { key, node }] of map.entries) {
      const alias = { kind: 'alias', start, value: node.value, target: written(node) } as const;
      if (!entries.has(name)) entries.set(name, { key, node: alias });
    }
  }
}

function excess(offset: number, limit: Limit): Refusal {
  const detail = `the file is too large from here on: ${limitText(limit)}`;
  return new Refusal(offset, detail, 'check that this is the right file, or split it');
}
