/** How far an order has come. The server follows the order, and the page shows this. */

/** A mistake in the text of the editor. `line` counts from 1, and is 0 if the place is unknown. */
export type Mistake = Readonly<{ line: number; code: string; detail: string; remedy: string }>;

export type OrderState = Readonly<{
  /** The page chooses it, so that it can ask for an order whose answer it has missed. */
  id: string;
  /** `refused`: the cluster has not accepted it. `unknown`: the order may or may not have taken effect. */
  state: 'waiting' | 'done' | 'refused' | 'failed' | 'unknown';
  /** The current step, or the result. */
  text: string;
  mistakes?: readonly Mistake[];
  /** The revision that an edit has left behind. Missing if another edit has come since. */
  revision?: string;
}>;

export function hasFailed(order: OrderState | null): boolean {
  return order?.state === 'failed' || order?.state === 'refused';
}
