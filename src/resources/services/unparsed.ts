/**
 * A server quotes the text in its settings that it cannot parse. A mistyped line may hold a password anywhere, and the
 * complaint reaches the cluster's log and every reader of `status`. So only the name of a setting stays.
 */

/** The name of a line that Holdfast cannot read. Such a line is a change too, so the server's own check gets it. */
export const MALFORMED = 'other';

/** The servers write their names in small letters. Only a name of several words may have a digit. */
const NAME = /^-{0,2}(?:[a-z][a-z\d]*(?:[_.-][a-z\d]+)+|[a-z]+)(?=$|[\s=:])/;
/** From the first quote that begins a word to the last one, because the text may have quotes itself. */
const QUOTED = /(?<=^|[\s(])(['"])(.*)\1/gm;

/** Shortens the quotation in each line to the name with which it begins. */
export function withoutUnparsed(complaint: string): string {
  return complaint.replace(QUOTED, (_, quote: string, text: string) => {
    const [name = ''] = NAME.exec(text) ?? [];
    return `${quote}${name === text ? name : `${name} ...`.trim()}${quote}`;
  });
}
