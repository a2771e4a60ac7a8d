/**
 * All properties use one fixed seed, so only a change can turn a run red. To search with another one:
 * `HOLDFAST_SEED=$RANDOM npx vitest run --project=fast --project=wide property`.
 */
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['HOLDFAST_SEED'] ?? 1) });
