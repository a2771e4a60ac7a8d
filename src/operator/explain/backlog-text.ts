/** Why a move of a replicated database has to wait. */
import { NEAR_BYTES } from '../../replica/primary-rules.ts';
import type { MirrorStatus } from '../api/operator.ts';
import { EXACT, type Figures } from './mirror-text.ts';

/** A current standby that a move would promote too slowly. Null: there is none. */
export function backlogText(
  mirrors: readonly MirrorStatus[],
  { lag }: Figures = EXACT,
): string | null {
  for (const { state, legs, lagBytes = 0 } of mirrors) {
    const standby = legs.find(({ role }) => role === 'standby');
    if (standby !== undefined && state === 'redundant' && lagBytes > NEAR_BYTES)
      return `the standby on ${standby.node} has not replayed its WAL (${lag(lagBytes)})`;
  }
  return null;
}
