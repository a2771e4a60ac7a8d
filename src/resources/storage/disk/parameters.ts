/** The parameters of a `disk` resource, with their defaults. `docs/reference/resource-types.md` explains them. */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import type { Adapter, OpenDevice } from '../../../fencing/devices/choose.ts';
import { isEmulated } from '../../../fencing/devices/emulated/address.ts';
import { type ReservationType, registrantsWrite } from '../../../fencing/fence-device.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { failure, type Result, success } from '../../../lib/result.ts';
import { committedDiskSchema } from './manifest.ts';

export type DiskParameters = {
  /** Such as `naa.6001405…`; null only for emulated disks. */
  readonly identity: string | null;
  /** Empty if the disk is to be found by its identity. */
  readonly devices: readonly string[];
  /** Null if the kind of disk decides. */
  readonly adapter: Adapter | null;
  /** Null if the kind of disk decides: see `typeOn`. */
  readonly type: ReservationType | null;
  readonly volatileReservations: boolean;
  readonly acceptLateWrites: boolean;
};

export type ParameterProblem = { readonly code: 'DISK_PARAMETER_INVALID'; readonly detail: string };

export function diskParameters(
  definition: ResourceDefinition,
): Result<DiskParameters, ParameterProblem> {
  const { data: given, error } = committedDiskSchema.safeParse(definition.parameters);
  if (error !== undefined) {
    const problems = error.issues.map(({ path, message }) => [...path, message].join(': '));
    return failure({ code: 'DISK_PARAMETER_INVALID', detail: problems.join('; ') });
  }
  const devices = given.device ?? [];
  return success({
    identity: given.identity ?? null,
    devices,
    adapter: given.adapter ?? (devices.some(isEmulated) ? 'emulated' : null),
    type: given['reservation-type'] ?? null,
    volatileReservations: given['volatile-reservations'] ?? false,
    acceptLateWrites: given['accept-late-writes'] ?? false,
  });
}

/**
 * On NVMe, only the holder may write: see src/fencing/devices/nvme/README.md.
 *
 * @throws HoldfastError RESERVATION_TYPE_UNSAFE
 */
export function typeOn({ adapter }: OpenDevice, { type }: DiskParameters): ReservationType {
  if (adapter !== 'nvme') return type ?? 5;
  if (type === null || !registrantsWrite(type)) return type ?? 1;
  throw new HoldfastError('RESERVATION_TYPE_UNSAFE', { type });
}

export function isRealDisk(definition: ResourceDefinition): boolean {
  const parameters = diskParameters(definition);
  return parameters.ok && parameters.value.adapter !== 'emulated';
}
