/** What one round of checks knows about this machine. Each fact is read once, however many groups ask for it. */
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { readFile } from '../../linux/files.ts';
import { trustedPath } from '../../linux/host/trusted-path.ts';
import { readFirewall } from '../../linux/network/firewall.ts';
import type { FirewallRules } from '../../linux/network/firewall-rules.ts';
import { portsOnAllAddresses } from '../../linux/network/listening.ts';
import { deviceFor } from '../../linux/network/network.ts';
import { defaultDevice } from '../../linux/network/routes.ts';
import { requireProgram } from '../../linux/process/launch.ts';
import { commandEnvironment } from '../../linux/process/run.ts';
import { idsOf } from '../../linux/process/user.ts';

/** Null always means that the machine cannot tell. */
export type HostFacts = {
  firewall(): Promise<FirewallRules | null>;
  /** The TCP ports on which a program listens at all addresses. */
  takenPorts(family: 4 | 6): Promise<ReadonlySet<number>>;
  /** `UID:GID` */
  ids(user: string): Promise<string | 'unknown' | null>;
  /** The path of a program with all links followed, if there is no such program. */
  missingProgram(program: string): Promise<string | null>;
  deviceFor(address: string): Promise<string | null>;
  defaultDevice(family: 4 | 6): Promise<string | null>;
  lacksIpv6(device: string): Promise<boolean>;
};

const TIMEOUT_MS: Millis = 5_000;

export function hostFacts(): HostFacts {
  const firewall = once((_: null) => readFirewall());
  return {
    firewall: () => firewall(null),
    takenPorts: once(portsOnAllAddresses),
    ids: once((user) =>
      idsOf(user, { timeoutMs: TIMEOUT_MS }).then(
        (ids) => ids.join(':'),
        (error: unknown) => (codeOf(error) === 'USER_UNKNOWN' ? 'unknown' : null),
      ),
    ),
    missingProgram: once(async (program) => {
      const wanted = { argv: [program], environment: commandEnvironment(), directory: null };
      if ((await requireProgram(wanted, true).catch(codeOf)) !== 'COMMAND_NOT_FOUND') return null;
      return program.includes('/') ? await trustedPath(program).catch(() => null) : program;
    }),
    deviceFor,
    defaultDevice: once(defaultDevice),
    lacksIpv6: once((device) =>
      readFile(`/proc/sys/net/ipv6/conf/${device}/disable_ipv6`, 'utf8').then(
        (text) => text.trim() !== '0',
        () => false,
      ),
    ),
  };
}

function once<K, T>(read: (key: K) => Promise<T>): (key: K) => Promise<T> {
  const answers = new Map<K, Promise<T>>();
  return (key) => answers.getOrInsertComputed(key, () => read(key));
}

function codeOf(error: unknown): string {
  if (error instanceof HoldfastError) return error.code;
  throw error;
}
