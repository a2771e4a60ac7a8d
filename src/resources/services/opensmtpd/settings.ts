/**
 * What the rules of OpenSMTPD say about its clients, and which of them have changed. Pure.
 *
 * Reference: smtpd.conf(5), "match".
 */
import { isLoopbackOnly } from '../loopback.ts';
import type { Settings } from '../port.ts';
import { expandMacros } from './places.ts';

const statementsIn = (text: string) =>
  expandMacros(text, text)
    .split('\n')
    .map((line) => line.trim().replace(/\s+/g, ' '))
    .filter((line) => line !== '' && !line.startsWith('#'));

/** The server has no reload, so each change is pending. */
export function settingsOf(text: string): Settings {
  return {
    lines: async () => statementsIn(text).map((line) => [/^\w*/.exec(line)?.[0] ?? '', line]),
  };
}

/** Without `from`, a rule matches only local senders. */
export function lockout(text: string, ips: readonly string[]): string | null {
  const admits = (rule: string) => {
    const [, negation, kind = 'local', source = ''] =
      / (! ?)?from (\S+) ?"?([^\s"]*)/.exec(rule) ?? [];
    const isLocal = kind === 'src' ? isLoopbackOnly(source, ips) : /^(local|socket)$/.test(kind);
    return !isLocal || negation !== undefined || / auth\b/.test(rule);
  };
  const accepting = statementsIn(text).filter(
    (line) => /^match\b/.test(line) && !/ reject$/.test(line),
  );
  return accepting.some(admits)
    ? null
    : 'no "match" rule accepts mail from another machine; add "from any" or "from src"';
}
