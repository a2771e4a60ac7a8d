/** An element of Pacemaker's configuration, the CIB. `parseXml` and `crm-shell.ts` both produce such a tree. */
import { XMLParser, XMLValidator } from 'fast-xml-parser';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { LIMITS, limitText } from '../../lib/limits.ts';

export type Values = Readonly<Record<string, string>>;
export type Element = {
  readonly tag: string;
  readonly attributes: Values;
  readonly children: readonly Element[];
};

export function element(
  tag: string,
  attributes: Values,
  children: readonly Element[] = [],
): Element {
  return { tag, attributes, children };
}

export const idOf = (node: Element): string => node.attributes['id'] ?? node.tag;

/** The elements at a path of tags below `parent`. The tag `*` matches all. */
export function below(parent: Element, ...[tag, ...deeper]: readonly string[]): readonly Element[] {
  if (tag === undefined) return [parent];
  const found = parent.children.filter((child) => tag === '*' || child.tag === tag);
  return found.flatMap((child) => below(child, ...deeper));
}

export function descendants(parent: Element): readonly Element[] {
  return parent.children.flatMap((child) => [child, ...descendants(child)]);
}

/** Returns the element `configuration`. @throws {HoldfastError} IMPORT_UNREADABLE */
export function parseXml(text: string): Element {
  const [root] = readDocument(text);
  switch (root?.tag) {
    case 'cib':
      return below(root, 'configuration')[0] ?? element('configuration', {});
    case 'configuration':
      return root;
    default:
      throw unreadable(`the top element is <${root?.tag}>, not <cib> or <configuration>`);
  }
}

export const unreadable = (detail: string) => new HoldfastError('IMPORT_UNREADABLE', { detail });

export const tooLarge = (detail: string) => new HoldfastError('IMPORT_TOO_LARGE', { detail });

function readDocument(text: string): readonly Element[] {
  const valid = XMLValidator.validate(text);
  if (valid !== true) throw unreadable(`line ${valid.err.line}: ${valid.err.msg}`);
  const parser = new XMLParser({
    preserveOrder: true,
    ignoreAttributes: false,
    attributeNamePrefix: '',
    htmlEntities: true,
    trimValues: false,
    maxNestedTags: LIMITS.cibNesting.most,
    stopNodes: ['cib.status'],
  });
  try {
    return elementsOf(parser.parse(text));
  } catch (error) {
    if (!/nested tags/i.test(messageOf(error))) throw unreadable(messageOf(error));
    throw tooLarge(`its elements lie too deep; ${limitText(LIMITS.cibNesting)}`);
  }
}

/** The parser gives each node as `{TAG: children, ':@': attributes}`. */
function elementsOf(nodes: readonly Record<string, unknown>[]): readonly Element[] {
  return nodes.flatMap(({ ':@': attributes = {}, ...node }) => {
    const [tag = '', children] = Object.entries(node)[0] ?? [];
    if (!Array.isArray(children) || tag.startsWith('?')) return [];
    return [element(tag, attributes as Values, elementsOf(children))];
  });
}
