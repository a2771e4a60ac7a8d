/** A witness needs a disk of its own. A group's reservation would stop the other server's swaps. */
import { isSharedDisk, type ResourceDefinition } from './definition.ts';
import { parseWitnessAddress } from './witness-address.ts';

/** udev makes these links from an NAA identity. */
const NAA_LINK = /^\/dev\/disk\/by-id\/(?:wwn-0x|scsi-3)/;

/** The resource that names the witness's disk, by its identity or by the same link. */
export function onWitnessDisk(
  witness: string | null | undefined,
  resources: readonly ResourceDefinition[],
): ResourceDefinition | undefined {
  const address = parseWitnessAddress(witness ?? '');
  if (address?.kind !== 'disk') return undefined;
  const names: readonly unknown[] = [address.disk, address.disk.replace(NAA_LINK, 'naa.')];
  return resources.find(({ type, parameters }) => {
    const values = Object.values(parameters).flat();
    return isSharedDisk({ type }) && values.some((value) => names.includes(value));
  });
}
