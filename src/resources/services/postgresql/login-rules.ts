/**
 * Reads the lines of pg_hba.conf. Pure.
 *
 * Reference: the PostgreSQL manual, "The pg_hba.conf File".
 */
import { isIP } from 'node:net';

/** A list such as `a, "b c"` is one field. */
const FIELD = /(?:"[^"]*"|,\s*|[^\s",#])+|#.*/g;
/** With `ident`, the client's own machine says who the client is. */
const WITHOUT_PROOF = ['trust', 'ident'];
const OWN_MACHINE = /^(localhost|samehost|::1(\/128)?|127\.[\d.]+(\/([89]|[1-3]\d))?)$/i;
const LOOPBACK_MASK = /^(255\.|(ffff:){7}ffff$)/i;

/** The fields of each line, without their quotes. */
export function rulesIn(text: string): readonly (readonly string[])[] {
  return text
    .replace(/\\\r?\n/g, '')
    .split('\n')
    .map((line) => (line.match(FIELD) ?? []).filter((field) => !field.startsWith('#')))
    .map((fields) => fields.map((field) => field.replaceAll('"', '')));
}

/** The method with which this rule admits another machine without a login, or null. Earlier rules do not count. */
export function methodWithoutLogin(rule: readonly string[]): string | null {
  const [type = '', , , address = '', ...rest] = rule;
  if (!type.startsWith('host')) return null;
  const mask = isIP(address) === 0 ? null : (rest.shift() ?? '');
  const [method = '', ...options] = rest;
  const isLocal = OWN_MACHINE.test(address) && (mask === null || LOOPBACK_MASK.test(mask));
  const needsCertificate = options.some((option) => /^clientcert=(1|verify-)/.test(option));
  return WITHOUT_PROOF.includes(method) && !isLocal && !needsCertificate ? method : null;
}
