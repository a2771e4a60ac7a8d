/** What the benchmark does to each service, in this order. A later scenario has the data of the earlier ones. */

export type Scenario = {
  readonly name: string;
  /** A name of `failover/faults.ts`. */
  readonly fault: 'power-loss' | 'move';
  readonly state: 'idle' | 'loaded' | 'many-files';
};

export const SCENARIOS = [
  { name: 'idle-power-loss', fault: 'power-loss', state: 'idle' },
  { name: 'idle-move', fault: 'move', state: 'idle' },
  { name: 'loaded-move', fault: 'move', state: 'loaded' },
  { name: 'loaded-power-loss', fault: 'power-loss', state: 'loaded' },
  { name: 'many-files', fault: 'power-loss', state: 'many-files' },
] as const satisfies readonly Scenario[];

export type ScenarioName = (typeof SCENARIOS)[number]['name'];
