/** Writes YAML that `source.ts` reads back as the same values, also those with a character that it would refuse. */
import { type Document, Scalar, type ToStringOptions, visit } from 'yaml';
import { escapeOf, invisibleCharacters, isPlainAscii, TYPOGRAPHIC_QUOTE } from './characters.ts';

/** It folds no line. It changes the style of the scalars in `document`. */
export function yamlText(document: Document, options: ToStringOptions = {}): string {
  const write = () => document.toString({ lineWidth: 0, doubleQuotedAsJSON: true, ...options });
  const unusual: Scalar[] = [];
  visit(document, {
    Scalar: (_, scalar) => {
      if (typeof scalar.value !== 'string') return;
      // The library would change some texts of several lines that begin with a blank or an indicator.
      if (/^(?![\w#/]).*\n/s.test(scalar.value)) scalar.type = Scalar.QUOTE_DOUBLE;
      if (!isPlainAscii(scalar.value)) unusual.push(scalar);
    },
  });
  if (unusual.length === 0) return write();
  const invisible = invisibleCharacters();
  for (const scalar of unusual) {
    const text = String(scalar.value);
    if (text.search(invisible) >= 0 || TYPOGRAPHIC_QUOTE.test(text))
      scalar.type = Scalar.QUOTE_DOUBLE;
  }
  return write().replace(invisible, escapeOf);
}
