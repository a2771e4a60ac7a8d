/** From all runs to the last line of the benchmark. Pure. A figure that was not measured is null, and never 0. */
import { mapValues } from '../../src/lib/map.ts';
import { quantile } from '../quantile.ts';
import type { Experience } from './experience.ts';
import { COMPARED, SCENARIOS, type Scenario, type ScenarioName } from './scenarios.ts';

export type Run = Experience & {
  readonly acknowledged: number;
  readonly lost: number;
  /** Of the load before the fault. */
  readonly transactionsPerSecond?: number;
  /** From the fault to the end of the first second with 90 % of that throughput. */
  readonly throughputBackMs?: number;
  /** As the cluster's own history tells. */
  readonly timelineMs?: number;
  readonly phasesMs?: Readonly<Record<string, number>>;
};

export type IdleCost = { readonly cpuPercent: number; readonly occupiedMb: number };

export type ServiceRuns = {
  readonly service: string;
  /** Null: the service has no target. */
  readonly recoveryTime: string | null;
  readonly idleNode: IdleCost | null;
  readonly runs: Partial<Record<ScenarioName, readonly Run[]>>;
  /** Why the runs ended early. */
  readonly failed: string | null;
};

/** The outages of the toy. `open-files` is a power loss while each standby has many open files. */
export type ToyRuns = {
  readonly outagesMs: Partial<Record<Scenario['fault'] | 'open-files', readonly number[]>>;
  readonly failed: string | null;
};

export const NO_TOY: ToyRuns = { outagesMs: {}, failed: null };

/** Each key is the work tree's median, divided by that of the other commit. `other` has the runs of that commit. */
export function compared(own: ServiceRuns, other: ServiceRuns) {
  const ratios = mapValues(COMPARED, ({ scenario, figure }) =>
    ratio(medianOf(own, scenario, figure), medianOf(other, scenario, figure)),
  );
  return { ...ratios, other: summaryOf(other, NO_TOY) };
}

/** Transactions in a second, with a synchronous standby and without one. */
export type Throughput = { readonly paired: number; readonly alone: number };

/** `released` is the shared disk under the previous release. */
export function againstSharedDisk({
  throughputs,
  ...sides
}: Readonly<Record<'standby' | 'disk' | 'released', ServiceRuns>> & {
  readonly throughputs: readonly Throughput[];
}) {
  const { standby, disk, released } = sides;
  const toDisk = (name: ScenarioName) => ratio(medianOf(standby, name), medianOf(disk, name));
  const warmUpOf = (side: ServiceRuns) => medianOf(side, 'warm-up', 'throughputBackMs');
  const all = Object.values(standby.runs).flat();
  return {
    complete: Object.values(sides).every(({ failed }) => failed === null),
    hung: total(all, 'hung'),
    failedConnects: total(all, 'failedConnects'),
    lost: total(all, 'lost'),
    replicated: {
      loadedPowerLoss: toDisk('loaded-power-loss'),
      loadedToIdle: ratio(
        medianOf(standby, 'loaded-power-loss'),
        medianOf(standby, 'idle-power-loss'),
      ),
      loadedMove: toDisk('loaded-move'),
      throughput: median(throughputs.flatMap(({ paired, alone }) => ratio(paired, alone) ?? [])),
      warmUp: ratio(warmUpOf(standby), warmUpOf(released)),
    },
    throughputs,
    sides: mapValues(sides, (side) => summaryOf(side, NO_TOY)),
  };
}

function medianOf(
  { runs }: ServiceRuns,
  scenario: ScenarioName,
  figure: 'outageMs' | 'throughputBackMs' = 'outageMs',
): number | null {
  return median(runs[scenario]?.flatMap((run) => run[figure] ?? []));
}

/** The first service is also at the top, so that the usual reader needs no search. */
export function lastLine(services: readonly ServiceRuns[], toy: ToyRuns) {
  const summaries = services.map((service) => summaryOf(service, toy));
  const [first] = summaries;
  const { outagesMs, failed } = toy;
  const powerLossMs = median(outagesMs['power-loss']);
  const openFilesMs = median(outagesMs['open-files']);
  return {
    complete: failed === null && services.every((service) => service.failed === null),
    service: first?.service ?? null,
    hung: first?.hung ?? null,
    failedConnects: first?.failedConnects ?? null,
    lost: first?.lost ?? null,
    ratios: { ...first?.ratios, openFiles: ratio(openFilesMs, powerLossMs) },
    idleNode: first?.idleNode ?? null,
    toy: { powerLossMs, moveMs: median(outagesMs.move), openFilesMs, outagesMs, failed },
    services: summaries,
  };
}

function summaryOf({ runs: byName, ...service }: ServiceRuns, toy: ToyRuns) {
  const scenarios = SCENARIOS.flatMap(({ name, fault, state }) => {
    const runs = byName[name] ?? [];
    if (runs.length === 0) return [];
    const outageMs = median(runs.map((run) => run.outageMs));
    const transactionsPerSecond = median(runs.flatMap((run) => run.transactionsPerSecond ?? []));
    const toToy = ratio(outageMs, median(toy.outagesMs[fault]));
    const throughputBackMs = median(runs.flatMap((run) => run.throughputBackMs ?? []));
    return [
      { name, fault, state, outageMs, ratio: toToy, transactionsPerSecond, throughputBackMs, runs },
    ];
  });
  const ratioOf = (name: ScenarioName) =>
    scenarios.find((scenario) => scenario.name === name)?.ratio ?? null;
  const all = scenarios.flatMap(({ runs }) => runs);
  // The recovery of a loaded database may outlast `hold-clients`.
  const held = scenarios.filter(({ fault, state }) => fault === 'move' || state !== 'loaded');
  const idle = [ratioOf('idle-power-loss'), ratioOf('many-files')].filter(
    (other) => other !== null,
  );
  return {
    ...service,
    hung: total(all, 'hung'),
    failedConnects: total(
      held.flatMap(({ runs }) => runs),
      'failedConnects',
    ),
    interruptedConnects: total(all, 'interruptedConnects'),
    acknowledged: total(all, 'acknowledged'),
    lost: total(all, 'lost'),
    ratios: {
      idle: idle.length === 0 ? null : Math.max(...idle),
      loadedMove: ratioOf('loaded-move'),
      loadedPowerLoss: ratioOf('loaded-power-loss'),
    },
    scenarios,
  };
}

type Count = 'hung' | 'failedConnects' | 'interruptedConnects' | 'acknowledged' | 'lost';

function total(runs: readonly Run[], count: Count): number | null {
  return runs.length === 0 ? null : runs.reduce((sum, run) => sum + run[count], 0);
}

export function median(values: readonly number[] = []): number | null {
  return values.length === 0 ? null : quantile(values, 0.5);
}

export function ratio(ms: number | null, baseMs: number | null): number | null {
  return ms === null || baseMs === null ? null : Math.round((100 * ms) / baseMs) / 100;
}
