/** Parsers and schemas for single values: durations, names, paths and addresses. Each says what it expects. */

import { isIP, isIPv4, isIPv6 } from 'node:net';
import { z } from 'zod';
import { isName } from '../cluster/name.ts';
import { LONGEST_TIMER_MS } from '../lib/clock.ts';
import { DURATION_PATTERN, missingUnit, readDuration } from '../lib/duration.ts';
import type { Millis } from '../lib/ids.ts';
import { type Endpoint, splitEndpoint } from '../linux/network/endpoint.ts';

/** `200ms`, `2s`, `1.5s`, `2min`, `1h`; null when it is none of them. */
export function parseDuration(value: unknown): Millis | null {
  const ms = typeof value === 'string' ? readDuration(value) : null;
  return ms !== null && ms > 0 && ms <= LONGEST_TIMER_MS ? ms : null;
}

/** Makes a schema from a parser that returns null for invalid input. `json` is the type that editors see. */
export function parsed<T>(
  parse: (value: unknown) => T | null,
  expected: string,
  json: { readonly type: string | string[] } = { type: 'string' },
) {
  return z
    .unknown()
    .transform((value, context): T => {
      const result = value === undefined ? null : parse(value);
      if (result !== null) return result;
      context.issues.push({
        code: 'custom',
        input: value,
        message: value === undefined ? `missing: ${expected}` : `expected ${expected}`,
      });
      return z.NEVER;
    })
    .meta({ description: expected, ...json });
}

const text = (value: unknown): string | null => (typeof value === 'string' ? value : null);

const textLike = (pattern: RegExp, expected: string) =>
  parsed((value) => (typeof value === 'string' && pattern.test(value) ? value : null), expected);

/** Like `parsed`, for a value that may be a duration. A number without a unit gets a fault of its own. */
export function parsedDuration<T>(
  parse: (value: unknown) => T | null,
  expected: string,
  type: string | string[] = 'string',
) {
  return z
    .unknown()
    .superRefine((value, context) => {
      const message = missingUnit(value);
      if (message === null) return;
      context.addIssue({
        code: 'custom',
        message,
        params: { problem: 'DURATION_WITHOUT_UNIT' },
        continue: false,
      });
    })
    .pipe(parsed(parse, expected))
    .meta({ description: expected, type, pattern: DURATION_PATTERN.source });
}

export const duration = parsedDuration(
  parseDuration,
  'a duration above zero such as 200ms, 2s or 1min',
);

export const name = parsed(
  (value) => (typeof value === 'string' && isName(value) ? value : null),
  'a name of 1 to 64 letters, digits, dots, dashes or underscores that begins with a letter or digit',
);

export const absolutePath = textLike(/^\/[^\0]*$/, 'an absolute path, which begins with /');

/** execve(2) ends an argument or a variable at a zero byte. */
export const word = z.string().refine((value) => !value.includes('\0'), 'expected no zero byte');

export const words = z
  .array(word, 'expected a list of words, such as [first, second]')
  .min(1)
  .refine(([first]) => first !== '', 'expected a first word that is not empty');

/** `host:port`, with an IPv6 literal in brackets. */
export function parseEndpoint(value: unknown): Endpoint | null {
  const found = typeof value === 'string' ? splitEndpoint(value) : null;
  if (found === null) return null;
  const { host, port } = found;
  if (isIPv6(host)) return { host: canonicalAddress(host), port };
  // Digits and dots that form no IPv4 address are a typo, not a host name.
  if (/^[\d.]+$/.test(host) && !isIPv4(host)) return null;
  return { host: host.toLowerCase(), port };
}

export const endpoint = parsed(
  (value) => (parseEndpoint(value) === null ? null : text(value)),
  'host:port, such as 10.1.0.1:7400 or "[2001:db8::1]:7400"',
);

/** Where this node listens: an address of its own, or all of them. A name would need a name service at the start. */
export const listenAddress = parsed((value) => {
  const found = parseEndpoint(value);
  return found !== null && isIP(found.host) !== 0 ? found : null;
}, 'an IP address and a port, such as 10.1.0.1:9413, or 0.0.0.0:9413 for all addresses of the node');

/** 4, 6, or 0 for no address. A zone such as `%eth0` differs between nodes, and the agents refuse it. */
function familyOf(address: string): number {
  return address.includes('%') ? 0 : isIP(address);
}

/** The addresses of a floating IP or a route must be of one family. A `default` without a gateway is IPv4. */
export function oneFamily(
  given: Readonly<Record<string, unknown>>,
  context: z.RefinementCtx,
): void {
  const { address, destination, gateway, source } = given;
  const all = [
    address,
    destination === 'default' ? (gateway ?? '0.0.0.0') : destination,
    gateway,
    source,
  ];
  const families = new Set(all.flatMap((written) => text(written)?.includes(':') ?? []));
  if (families.size < 2) return;
  context.addIssue({
    code: 'custom',
    message: 'IPv4 and IPv6 are mixed; use addresses of one family',
  });
}

/** One spelling for each address, so that two spellings of one are found to be the same. */
export function canonicalAddress(address: string): string {
  if (!isIPv6(address)) return address;
  const host = new URL(`http://[${address}]/`).hostname;
  return host.slice(1, -1);
}

/** Whether the address is a wildcard or the broadcast address. */
export function isUnspecific(address: string): boolean {
  return address === '0.0.0.0' || address === '::' || address === '255.255.255.255';
}

export function isLoopback(address: string): boolean {
  return /^127\./.test(address) || address === '::1' || address === 'localhost';
}

/** `ADDRESS/LENGTH`, with the address in its canonical form. */
export function parseCidr(value: unknown) {
  const [, written = '', length] = /^([^/]+)\/(\d{1,3})$/.exec(text(value) ?? '') ?? [];
  const prefix = Number(length);
  const family = familyOf(written);
  if (family === 0 || prefix > (family === 4 ? 32 : 128)) return null;
  const address = canonicalAddress(written);
  return { address, prefix, text: `${address}/${prefix}` };
}

/** An address that can float. */
export const cidr = parsed((value) => {
  const found = parseCidr(value);
  if (found === null || found.prefix === 0) return null;
  const { address } = found;
  const isMulticast = /^(22[4-9]\.|23\d\.|ff\w\w:)/.test(address);
  return isMulticast || isUnspecific(address) || isLoopback(address) ? null : found.text;
}, 'an address with its prefix length, such as 192.0.2.10/24');

export const ipAddress = parsed((value) => {
  const address = text(value);
  if (address === null || familyOf(address) === 0) return null;
  return isUnspecific(address) ? null : canonicalAddress(address);
}, 'an IP address, such as 192.0.2.1');

/** Where a route leads: a network, or `default`. */
export const network = parsed((value) => {
  if (value === 'default') return value;
  return parseCidr(value)?.text ?? null;
}, 'a network with its prefix length, such as 198.51.100.0/24, or `default`');

/** Six octets, lower case; a group address (lowest bit of the first octet) cannot be a station's. */
export const macAddress = parsed((value) => {
  const mac = text(value)?.toLowerCase();
  if (mac === undefined || !/^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/.test(mac)) return null;
  const groupBit = Number.parseInt(mac.slice(0, 2), 16) & 1;
  return groupBit === 0 && mac !== '00:00:00:00:00:00' ? mac : null;
}, 'a unicast MAC address in quotes, such as "02:00:5e:10:00:01"');

/** IFNAMSIZ is 16 with the closing zero; `/` and blanks are refused by the kernel. */
export const deviceName = textLike(
  /^(?!\.\.?$)[^\s/:]{1,15}$/,
  'the name of a network device, at most 15 characters',
);

/** useradd(8), and what Debian allows; a number is a user as well. */
export const userName = textLike(/^[a-z_][a-z0-9_.-]{0,31}$|^\d{1,10}$/i, 'the name of a user');

/** Ed25519 keys fit into their peer id: identity multihash, base58btc, 52 characters. */
export const peerId = textLike(
  /^12D3KooW[1-9A-HJ-NP-Za-km-z]{44}$/,
  'an Ed25519 peer id as `holdfast member identity` prints it (12D3KooW…)',
);

/** Either a network device of the node or a virtual-mac resource of the group, not both. */
export function oneOfDevices(
  { device, on }: { device?: string | undefined; on?: string | undefined },
  context: z.RefinementCtx,
): void {
  if ((device === undefined) !== (on === undefined)) return;
  const message =
    on === undefined
      ? 'no network device is named; add `device: eth0`, or `on:` with the name of a virtual-mac'
      : 'both `device` and `on` are set; remove one of them';
  context.addIssue({ code: 'custom', message });
}
