/**
 * Reads the lines of pg_hba.conf. Pure.
 *
 * Reference: the PostgreSQL manual, "The pg_hba.conf File".
 */
import { isIP } from 'node:net';
import { isLoopbackOnly } from '../loopback.ts';

/** A list such as `a, "b c"` is one field. */
const FIELD = /(?:"[^"]*"|,\s*|[^\s",#])+|#.*/g;
/** With `ident`, the client's own machine says who the client is. */
const WITHOUT_PROOF = ['trust', 'ident'];
const OWN_MACHINE = /^(localhost|samehost|::1(\/128)?|127\.[\d.]+(\/([89]|[1-3]\d))?)$/i;
const EVERYWHERE = /^all$|\/(0|0\.0\.0\.0|::)$/;
const LOOPBACK_MASK = /^(255\.|(ffff:){7}ffff$)/i;

/** The fields of each line, without their quotes. */
export function rulesIn(text: string): readonly (readonly string[])[] {
  return text
    .replace(/\\\r?\n/g, '')
    .split('\n')
    .map((line) => (line.match(FIELD) ?? []).filter((field) => !field.startsWith('#')))
    .map((fields) => fields.map((field) => field.replaceAll('"', '')));
}

/** Null for a line that is not about TCP. `mask` is null unless it has a field of its own. */
function hostRuleOf(rule: readonly string[]) {
  const [type = '', database = '', user = '', address = '', ...rest] = rule;
  if (!type.startsWith('host')) return null;
  const mask = isIP(address) === 0 ? null : (rest.shift() ?? '');
  const [method = '', ...options] = rest;
  return { type, database, user, address, mask, method, options };
}

/** The rules with which another machine can open a database at one of these addresses. */
export function admittingRules(
  rules: readonly (readonly string[])[],
  ips: readonly string[],
): readonly (readonly string[])[] {
  // The rules of an included file do not stand in their place.
  const isOrdered = !rules.some(([directive]) => directive?.startsWith('include'));
  // Each is a family of addresses with or without TLS, unless an earlier rule has rejected all its clients.
  let ways = ips.flatMap((ip) => [true, false].map((isTls) => ({ family: isIP(ip), isTls })));
  return rules.filter((fields) => {
    const rule = hostRuleOf(fields);
    if (rule === null) return false;
    const { type, database, user, address, mask, method } = rule;
    const network = mask === null ? address : `${address}/${mask}`;
    const ownFamily = isIP(network.replace(/\/.*/, ''));
    const matched = ways.filter(
      ({ family, isTls }) =>
        [0, family].includes(ownFamily) && type !== (isTls ? 'hostnossl' : 'hostssl'),
    );
    if (method !== 'reject')
      return matched.length > 0 && database !== 'replication' && !isLoopbackOnly(network, ips);
    const isForAll = database === 'all' && user === 'all' && EVERYWHERE.test(network);
    if (isOrdered && isForAll && !type.includes('gss'))
      ways = ways.filter((way) => !matched.includes(way));
    return false;
  });
}

/** The method with which this rule admits another machine without a login, or null. Earlier rules do not count. */
export function methodWithoutLogin(rule: readonly string[]): string | null {
  const ofHost = hostRuleOf(rule);
  if (ofHost === null) return null;
  const { address, mask, method, options } = ofHost;
  const isLocal = OWN_MACHINE.test(address) && (mask === null || LOOPBACK_MASK.test(mask));
  const needsCertificate = options.some((option) => /^clientcert=(1|verify-)/.test(option));
  return WITHOUT_PROOF.includes(method) && !isLocal && !needsCertificate ? method : null;
}
