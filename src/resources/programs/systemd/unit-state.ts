/**
 * Reads what `systemctl show` says about a unit. Pure.
 *
 * Only the unit's own end is proof. An inactive unit was stopped by another program, which may start it again.
 *
 * Reference: org.freedesktop.systemd1(5), "Unit objects".
 */

import { mapValues } from '../../../lib/map.ts';
import type { Outcome } from '../../agent.ts';
import { notRunning } from '../../outcome.ts';

const PROPERTIES = {
  id: 'Id',
  load: 'LoadState',
  active: 'ActiveState',
  sub: 'SubState',
  job: 'Job',
  file: 'UnitFileState',
  cgroup: 'ControlGroup',
  result: 'Result',
  status: 'StatusText',
  type: 'Type',
  pid: 'MainPID',
  invocation: 'InvocationID',
  requiredBy: 'RequiredBy',
  boundBy: 'BoundBy',
  wantedBy: 'WantedBy',
  fragment: 'FragmentPath',
  dropIns: 'DropInPaths',
  environmentFiles: 'EnvironmentFiles',
} as const;

export type UnitState = Readonly<Record<keyof typeof PROPERTIES, string>>;

/** The option of `systemctl show` that `parseState` needs. */
export const ALL_PROPERTIES = `--property=${Object.values(PROPERTIES).join()}`;

export function parseState(shown: string): UnitState {
  // Each environment file has a line of its own.
  const of = (key: string) =>
    Array.from(shown.matchAll(new RegExp(`^${key}=(.*)$`, 'gm')), ([, value]) => value).join('\n');
  return mapValues(PROPERTIES, of) as UnitState;
}

/** The unit's file, its drop-ins, and its environment files. */
export function filesOf({ fragment, dropIns, environmentFiles }: UnitState): readonly string[] {
  const environments = environmentFiles.replace(/ \(ignore_errors=\w+\)$/gm, '').split('\n');
  // systemctl puts a path with a blank or a backslash in double quotes.
  const listed = Array.from(dropIns.matchAll(/"((?:\\.|[^"])*)"|\S+/g), ([word, quoted]) =>
    quoted === undefined ? word : quoted.replace(/\\(.)/g, '$1'),
  );
  return [fragment, ...listed, ...environments].filter((path) => path.startsWith('/'));
}

export function isDown({ active }: UnitState): boolean {
  return active === 'inactive' || active === 'failed';
}

export function isUp({ active }: UnitState): boolean {
  return active === 'active' || active === 'reloading';
}

export function hasJob({ job }: UnitState): boolean {
  return Number.parseInt(job, 10) > 0;
}

/** The unit has ended by itself. After a clean exit it waits in `auto-restart` (`drop-in.ts`). */
export function hasEnded(state: UnitState): boolean {
  const { active, sub, result } = state;
  if (sub === 'auto-restart') return true;
  const hasFailed = active === 'failed' || (active === 'deactivating' && result !== 'success');
  return hasFailed && !hasJob(state);
}

/** The units that pull this one in. */
export function usersOf({ requiredBy, boundBy, wantedBy }: UnitState): readonly string[] {
  return `${requiredBy} ${boundBy} ${wantedBy}`.split(' ').filter(Boolean);
}

export function describe({ id, active, sub }: UnitState): string {
  return `${id} is ${active} (${sub})`;
}

/** Status 7. */
export function ended(state: UnitState): Outcome {
  if (state.sub === 'auto-restart') return notRunning(`the process of ${state.id} has ended`);
  const outcome = notRunning(`${describe(state)}, result ${state.result || 'unknown'}`);
  return hasEnded(state) ? { ...outcome, code: 'UNIT_FAILED' } : outcome;
}
