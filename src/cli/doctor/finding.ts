/** The result of one check of `holdfast doctor`. */

/**
 * - `failure`: a guarantee does not hold, or will not hold at the next failover.
 * - `warning`: the cluster is slower or at more risk than necessary.
 * - `unknown`: this machine cannot tell. The advice says how to find out.
 */
export type Level = 'good' | 'unknown' | 'warning' | 'failure';

export type Finding = {
  readonly check: string;
  readonly level: Level;
  readonly text: string;
  /** Empty when nothing is to be done. */
  readonly advice: string;
};

export type Findings = readonly Finding[];

export const mebibytes = (bytes: number): string => `${Math.round(bytes / (1 << 20))} MiB`;

/** Makes the findings of one check. Each level except `good` needs an advice. */
export function findingsOf(check: string) {
  const make = (level: Level) => (text: string, advice: string) => ({ check, level, text, advice });
  const good = (text: string): Finding => make('good')(text, '');
  return { good, unknown: make('unknown'), warning: make('warning'), failure: make('failure') };
}
