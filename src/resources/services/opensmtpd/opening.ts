/**
 * Whether the floating address would make OpenSMTPD an open relay (`services/opening.ts`). Such a rule is harmless on a
 * server whose `listen` lines name only localhost, or demand a login, but Holdfast writes those lines itself. Pure.
 *
 * Reference: smtpd.conf(5), "match".
 */
import type { Opening } from '../port.ts';
import { expandMacros } from './places.ts';

const RELAY = /^[ \t]*action\s+"?([^"\s]+)"?\s+relay\b/gm;
/** A rule without any further condition. Without `from`, a rule matches only local senders. */
const FOR_ANYONE =
  /^[ \t]*match\s+(?:from\s+any\s+for\s+any|for\s+any\s+from\s+any)\s+action\s+"?([^"\s]+)/gm;

export function opening(text: string): Opening | null {
  const rules = expandMacros(text, text);
  const namesIn = (pattern: RegExp) => new Set(rules.matchAll(pattern).map(([, name]) => name));
  if (namesIn(RELAY).isDisjointFrom(namesIn(FOR_ANYONE))) return null;
  return {
    cause:
      '"match from any for any" relays mail for anyone; ' +
      'name the senders with "from src" or "from auth", and restart the server',
  };
}
