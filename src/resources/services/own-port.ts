/**
 * A server listens on the `port` of its resource. Its own settings may name another port, which its clients may use.
 *
 * Such a conflict stops the first start of data that have moved in, and a command that would restart the server after
 * an edit of that setting. It stops no other start, because the clients of a service that has served already use the
 * resource's port.
 */
import { HoldfastError } from '../../lib/error.ts';
import type { OwnPort, Site } from './port.ts';

/** Names both ports. Null: the settings name no port, or also that of the resource. */
export async function portConflict(port: OwnPort | undefined, site: Site): Promise<string | null> {
  const ports = (await port?.values()) ?? [];
  const [own] = ports;
  if (port === undefined || own === undefined || ports.includes(site.port)) return null;
  return `its settings have "${port.setting}" ${own}, but the resource has port ${site.port}`;
}

/** @throws HoldfastError SERVICE_PORT_DIFFERS */
export async function refuseOtherPort(port: OwnPort | undefined, site: Site): Promise<void> {
  const detail = await portConflict(port, site);
  if (detail !== null) throw new HoldfastError('SERVICE_PORT_DIFFERS', { detail });
}

/** The ports in a value. Zero stands for no port, or for the default. */
export const portsIn = (value: string | undefined): readonly number[] =>
  (value?.match(/\d+/g) ?? []).map(Number).filter((port) => port > 0);
