/**
 * Checks that a reservation survives a real power loss of the storage. The first half leaves a reservation. The
 * operator switches the storage off and on. The second half reads and removes it. Reference: SPC-4 §5.13.5.
 */
import { HoldfastError } from '../../lib/error.ts';
import type { ReservationKey } from '../fence-device.ts';
import { formatKey } from '../protocol/key.ts';
import { VOLATILE } from './checks/registration.ts';
import { isVerificationKey } from './keys.ts';
import { look, release } from './release.ts';
import { judged, register, reserve } from './talk.ts';
import type { Finding, Talk } from './types.ts';

const check = 'power loss (tried)';

/** Leaves a key and a reservation. @throws HoldfastError FOREIGN_RESERVATION, RESERVATIONS_UNSUPPORTED */
export function* beforePowerLoss(key: ReservationKey): Talk<readonly Finding[]> {
  const [foreign] = (yield* look()).keys;
  if (foreign !== undefined) {
    throw new HoldfastError('FOREIGN_RESERVATION', { key: formatKey(foreign) });
  }
  const registered = yield* register('first', 0n, key);
  const reserved = yield* reserve('first', key, 1);
  const left = registered === 'good' && reserved === 'good';
  if (left) return [{ check, ...judged('unproven', 'a reservation was left on the disk', NEXT) }];
  yield* release(key);
  const seen = `REGISTER with APTPL returned ${registered}, RESERVE ${reserved}`;
  return [{ check, ...judged('limited', seen, VOLATILE) }];
}

/** Judges and removes what is left. `mine` is an unused key. @throws HoldfastError FOREIGN_RESERVATION */
export function* afterPowerLoss(mine: ReservationKey): Talk<readonly Finding[]> {
  const { keys, holder, type } = yield* look();
  const foreign = keys.find((key) => !isVerificationKey(key));
  if (foreign !== undefined) {
    throw new HoldfastError('FOREIGN_RESERVATION', { key: formatKey(foreign) });
  }
  yield* release(mine);
  const [key] = keys;
  if (key === undefined) {
    const seen = 'key and reservation are gone (or were never left: `--power-loss begin`)';
    return [{ check, ...judged('limited', seen, VOLATILE) }];
  }
  if (holder === key && type === 1) {
    return [{ check, ...judged('works', 'key and reservation survived') }];
  }
  const seen = 'the key is there, the reservation is gone';
  return [{ check, ...judged('limited', seen, VOLATILE) }];
}

const NEXT = 'switch the storage off and on, then run `disk verify DEVICE --power-loss end`';
