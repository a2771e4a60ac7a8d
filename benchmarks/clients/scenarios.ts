/** What the benchmark does to each service, in this order. A later scenario has the data of the earlier ones. */

/**
 * Each set-up gets a cluster of its own.
 * - `recipe`: the file that `holdfast recipe` prints, with the timeouts of a physical machine.
 * - `untuned`: the same without `recovery-time`, so the database keeps its defaults.
 * - `virtual`: the recipe with the timeouts of a virtual machine.
 * - `replicated`: as `untuned`, with a running standby in place of the shared disk.
 */
export type SetUp = 'recipe' | 'untuned' | 'virtual' | 'replicated';

export type Scenario = {
  readonly name: string;
  /** A name of `failover/faults.ts`. */
  readonly fault: 'power-loss' | 'move';
  readonly state: 'idle' | 'loaded' | 'read-only' | 'many-files';
  readonly setUp: SetUp;
};

export const SCENARIOS = [
  { name: 'idle-power-loss', fault: 'power-loss', state: 'idle', setUp: 'recipe' },
  { name: 'idle-move', fault: 'move', state: 'idle', setUp: 'recipe' },
  { name: 'loaded-move', fault: 'move', state: 'loaded', setUp: 'recipe' },
  { name: 'loaded-power-loss', fault: 'power-loss', state: 'loaded', setUp: 'recipe' },
  { name: 'warm-up', fault: 'power-loss', state: 'read-only', setUp: 'recipe' },
  { name: 'many-files', fault: 'power-loss', state: 'many-files', setUp: 'recipe' },
  { name: 'untuned-power-loss', fault: 'power-loss', state: 'loaded', setUp: 'untuned' },
  { name: 'virtual-power-loss', fault: 'power-loss', state: 'idle', setUp: 'virtual' },
] as const satisfies readonly Scenario[];

export type ScenarioName = (typeof SCENARIOS)[number]['name'];

/** What `--against` compares, by its key in the result. */
export const COMPARED = {
  loadedPowerLoss: { scenario: 'loaded-power-loss', figure: 'outageMs' },
  untunedPowerLoss: { scenario: 'untuned-power-loss', figure: 'outageMs' },
  loadedMove: { scenario: 'loaded-move', figure: 'outageMs' },
  virtualPowerLoss: { scenario: 'virtual-power-loss', figure: 'outageMs' },
  warmUp: { scenario: 'warm-up', figure: 'throughputBackMs' },
} as const satisfies Record<string, { scenario: ScenarioName; figure: string }>;
