/** The parts of a `groups.yaml`, before they are checked. */
import { Document, isScalar, Scalar, visit } from 'yaml';
import { isName } from '../../cluster/name.ts';
import { yamlText } from '../../config/yaml-text.ts';

/**
 * A value that Pacemaker's configuration does not hold. The file gets an empty value with a comment, so `apply`
 * refuses it until the operator has filled it in. `sample` stands in for it when the import checks its own work.
 */
export class Blank<Sample = unknown> {
  readonly what: string;
  readonly sample: Sample;

  constructor(what: string, sample: Sample) {
    this.what = what;
    this.sample = sample;
  }
}

export type WrittenResource = {
  readonly name: string;
  readonly type: string | Blank;
  readonly needs?: readonly string[] | undefined;
  readonly [parameter: string]: unknown;
};
export type WrittenGroup = {
  readonly name: string;
  readonly resources: readonly WrittenResource[];
};
export type WrittenFile = {
  readonly groups: readonly WrittenGroup[];
  readonly capacity: object | undefined;
};

/** Pacemaker allows more characters in an id, and any length. Long ids mostly differ at their end. */
export function nameFor(id: string): string {
  if (isName(id)) return id;
  return (
    id
      .replace(/[^\w.-]/g, '-')
      .slice(-64)
      .replace(/^[._-]+/, '') || 'unnamed'
  );
}

/** An empty list is left out of the file. */
export function unlessEmpty<T>(items: Iterable<T>): readonly T[] | undefined {
  const distinct = [...new Set(items)];
  return distinct.length === 0 ? undefined : distinct;
}

export function textWithSamples(file: WrittenFile): string {
  return JSON.stringify(file, (_, value) => (value instanceof Blank ? value.sample : value));
}

/** `heading` has the lines of a comment at the top. */
export function textWithBlanks(
  file: WrittenFile,
  heading: readonly string[],
): {
  readonly text: string;
  readonly blanks: number;
} {
  let blanks = 0;
  const replace = (_: unknown, value: unknown) => {
    if (!(value instanceof Blank)) return value;
    blanks += 1;
    return Object.assign(new Scalar(null), {
      comment: ` fill in: ${value.what.replace(/\s+/g, ' ')}`,
    });
  };
  const document = new Document(file, replace, { aliasDuplicateObjects: false });
  document.commentBefore = heading.map((line) => ` ${line}`).join('\n') || null;
  visit(document, {
    Seq: (_, list) => void Object.assign(list, { flow: list.items.every(isScalar) }),
  });
  return {
    text: yamlText(document, { flowCollectionPadding: false, nullStr: '' }),
    blanks,
  };
}
