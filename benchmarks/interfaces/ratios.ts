/** The ratios of `bench interfaces`. A ratio is null if one of its clusters was not measured. */
import type { ClusterCosts } from './cluster.ts';

export type Compared = {
  /** This release with one group. */
  readonly one: ClusterCosts | undefined;
  /** This release with the most groups. */
  readonly many: ClusterCosts;
  /** The previous release with as many. */
  readonly previous: ClusterCosts | undefined;
};

export function ratiosOf({ one, many, previous }: Compared) {
  const against = (other: ClusterCosts | undefined, figure: (costs: ClusterCosts) => number) =>
    other === undefined ? null : figure(many) / figure(other);
  const checks = (['config check', 'apply --dry-run'] as const).map((name) =>
    against(previous, ({ commands }) => commands[name].timesNode),
  );
  return {
    members: against(one, ({ requests }) => requests.members.cpuMs),
    why: against(one, ({ requests }) => requests.why.cpuMs),
    statusRate: against(previous, ({ flood }) => flood.answersPerSecond),
    command: many.commands.members.timesNode,
    check: checks.every((ratio) => ratio !== null) ? Math.max(...checks) : null,
    dashboard: against(previous, ({ dashboard }) => dashboard.bytesPerSecond),
    idle: against(previous, ({ idle }) => idle.cpuPercent),
  };
}
