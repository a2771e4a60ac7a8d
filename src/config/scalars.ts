/**
 * What a value without quotes means. YAML reads `0027` as the number 27, `1.10` as 1.1 and `True` as true, so a
 * program would get another text than its operator wrote. Here, such a value is a number or a boolean only if printing
 * it gives the same text again. All other spellings stay text until a schema asks for a number or a boolean.
 */

export type Scalar = string | number | boolean | null;

const NULL = /^(|~|null|Null|NULL)$/;
/** The spellings of YAML 1.2's core schema (§10.3.2), without infinity and NaN. */
const DECIMAL = /^[-+]?(\.\d+|\d+(\.\d*)?)([eE][-+]?\d+)?$/;
const OTHER_BASE = /^0(x[\da-fA-F]+|o[0-7]+)$/;
const BOOLEANS = new Map([
  ['True', true],
  ['TRUE', true],
  ['False', false],
  ['FALSE', false],
]);

/** `String` turns a number or a boolean that this returns back into `text`. */
export function plainValue(text: string): Scalar {
  if (text === 'true' || text === 'false') return text === 'true';
  if (NULL.test(text)) return null;
  const number = Number(text);
  return Number.isFinite(number) && String(number) === text ? number : text;
}

/** The meaning of a text where a number or a boolean is wanted. `value` is what YAML 1.2 makes of it. */
export type Meaning =
  | { readonly kind: 'exact'; readonly value: number | boolean }
  | {
      readonly kind: 'doubtful';
      readonly value: number;
      readonly cause: string;
      readonly remedy: string;
    };

/** Null for a text that is neither, and for the usual spelling, which is a text only because it has quotes. */
export function meaningOf(text: string): Meaning | null {
  const truth = BOOLEANS.get(text);
  if (truth !== undefined) return { kind: 'exact', value: truth };
  if (plainValue(text) !== text || !(DECIMAL.test(text) || OTHER_BASE.test(text))) return null;
  const value = Number(text);
  const octal = /^[-+]?0[0-7]+$/.test(text) ? Number.parseInt(text, 8) : value;
  if (octal !== value) {
    const cause = `${text} begins with a zero, so some programs read it as ${value}, and others as the octal ${octal}`;
    return { kind: 'doubtful', value, cause, remedy: `write ${value} or ${octal}` };
  }
  const isExact = OTHER_BASE.test(text)
    ? Number.isSafeInteger(value)
    : digitsOf(text) === digitsOf(String(value));
  if (isExact) return { kind: 'exact', value };
  const cause = `the number ${text} would be rounded to ${value}`;
  return { kind: 'doubtful', value, cause, remedy: 'write a number with at most 15 digits' };
}

/** From the first digit that is not zero to the last. */
function digitsOf(decimal: string): string {
  const [mantissa = ''] = decimal.toLowerCase().split('e');
  return /[1-9](\d*[1-9])?/.exec(mantissa.replace('.', ''))?.[0] ?? '';
}
