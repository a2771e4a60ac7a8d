/** What the runner tells the vitest that it starts, through the environment. */
import type { Remarks, Run } from './result.ts';

export const ORDER_VARIABLE = 'HOLDFAST_TEST_ORDER';

export type Order = {
  readonly run: Run;
  /** In a file of cases: the ones to play. `seed` is that of a failure which is to be repeated. */
  readonly cases: readonly { readonly name: string; readonly seed?: number }[];
};

declare module 'vitest' {
  interface TaskMeta {
    /** Makes the test a unit of its own, with this name. */
    case?: string;
    remarks?: Remarks;
  }
}

/** Null if vitest was started by hand. */
export function readOrder(): Order | null {
  return JSON.parse(process.env[ORDER_VARIABLE] ?? 'null');
}

/** The cases of a file that this run is to play. Without the runner, all of them. */
export function ordered<T extends { readonly name: string }>(
  cases: readonly T[],
): readonly (T & { readonly seed?: number })[] {
  const order = readOrder();
  if (order === null) return cases;
  return cases.flatMap((candidate) =>
    order.cases
      .filter(({ name }) => name === candidate.name)
      .map((wish) => ({ ...candidate, ...wish })),
  );
}
