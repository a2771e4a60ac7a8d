/**
 * Makes a failing script small: leaves out faults, in halves first and one by one in the end, as long
 * as the same rule is still broken (Zeller's delta debugging). Each attempt is a history of its own.
 */
import { play } from './run.ts';
import type { Script, Strike } from './script.ts';

export type Shrunk = { readonly script: Script; readonly attempts: number };

export type ShrinkOptions = {
  readonly script: Script;
  /** The rule that must stay broken. */
  readonly rule: string;
  readonly maxAttempts: number;
  readonly progress?: (strikes: number) => void;
};

export async function shrink({ script, rule, ...limits }: ShrinkOptions): Promise<Shrunk> {
  const stillBreaks = async (strikes: readonly Strike[]): Promise<boolean> => {
    const { violations } = await play({ script: { ...script, strikes } });
    return violations.some((violation) => violation.rule === rule);
  };
  const { strikes, attempts } = await fewestStrikes(script.strikes, stillBreaks, limits);
  return { script: { ...script, strikes }, attempts };
}

/** Works for any kind of script. */
export async function fewestStrikes<T>(
  all: readonly T[],
  stillBreaks: (strikes: readonly T[]) => Promise<boolean>,
  { maxAttempts, progress }: Pick<ShrinkOptions, 'maxAttempts' | 'progress'>,
): Promise<{ readonly strikes: readonly T[]; readonly attempts: number }> {
  let strikes = all;
  let attempts = 0;
  for (let chunk = Math.ceil(strikes.length / 2); chunk >= 1;) {
    let smaller = false;
    for (let at = 0; at < strikes.length && attempts < maxAttempts;) {
      const fewer = strikes.toSpliced(at, chunk);
      attempts += 1;
      if (await stillBreaks(fewer)) {
        strikes = fewer;
        smaller = true;
        progress?.(strikes.length);
      } else at += chunk;
    }
    if (attempts >= maxAttempts) break;
    if (!smaller || chunk > 1) chunk = chunk === 1 ? 0 : Math.ceil(chunk / 2);
  }
  return { strikes, attempts };
}
