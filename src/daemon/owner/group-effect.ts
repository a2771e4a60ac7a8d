/** What a part of an owned group asks for. `owned-group.ts` gives each `run` to the resources at once. */
import type { RunEvent } from '../../owner/run-types.ts';
import type { Effect } from '../effects.ts';

export type GroupEffect = Effect | { readonly kind: 'run'; readonly event: RunEvent };
