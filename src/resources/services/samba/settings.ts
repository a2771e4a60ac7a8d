/** What the configuration that `testparm -s` prints says about Samba's port and its clients. Pure. */
import { isLoopbackOnly } from '../loopback.ts';
import { portsIn } from '../own-port.ts';
import type { Settings } from '../port.ts';

/** Samba reads these only at its start. It reads all others again for each new client. */
const OF_START = ['smb ports', 'interfaces', 'bind interfaces only', 'server role', 'netbios name'];
const EVERYONE = /^(all|0\.0\.0\.0\/0(\.0\.0\.0)?)$/i;

function linesIn(dump: string): readonly (readonly [string, string])[] {
  return [...dump.matchAll(/^\t(.+?) = (.*)$/gm)].map(([, name = '', value = '']) => [name, value]);
}

const globalsIn = (dump: string) => new Map(linesIn(dump.split(/^\[/m)[1] ?? ''));

export function settingsOf(dump: string): Settings {
  return {
    lines: async () => linesIn(dump),
    untaken: async (changed) => changed.filter((name) => OF_START.includes(name)),
    port: {
      setting: 'smb ports',
      isObeyed: true,
      values: async () => portsIn(globalsIn(dump).get('smb ports')),
    },
  };
}

/** With `hosts allow` alone, Samba denies all others. Reference: smb.conf(5), "hosts allow". */
export function lockout(dump: string, ips: readonly string[]): string | null {
  const listOf = (name: string): readonly string[] =>
    globalsIn(dump)
      .get(name)
      ?.match(/[^\s,]+/g) ?? [];
  const [allowed, denied] = [listOf('hosts allow'), listOf('hosts deny')];
  const deniesOthers =
    denied.length === 0
      ? allowed.length > 0
      : denied.some((entry) => EVERYONE.test(entry)) && !denied.includes('EXCEPT');
  return deniesOthers && allowed.every((entry) => isLoopbackOnly(entry, ips))
    ? '"hosts allow" admits no other machine; add the network of the clients'
    : null;
}
