/**
 * Packs the states of a group's resources for the owner's heartbeat, so that every node can show them. A healthy
 * group adds no byte, but for the estimate of a database. The leader's planner reads only `stalled`. Other changes wait
 * for the next round of `group-status.ts`.
 */

import { isDisk, type ResourceDefinition } from '../../cluster/definition.ts';
import type { LocalGroup } from '../../detector/heartbeat.ts';
import type { Millis } from '../../lib/ids.ts';
import { beginningOf } from '../../lib/shortened.ts';
import type { ActionEnd, RunResource } from '../../owner/run-types.ts';
import { timeThatSuffices } from '../../owner/start-time.ts';
import { isStorage } from '../../resources/verdict.ts';

/** A heartbeat carries positions in this list. So add new states at the end. */
const STATES = [
  'started',
  'degraded',
  'stopped',
  'preparing',
  'prepared',
  'starting',
  'suspending',
  'suspended',
  'resuming',
  'stopping',
  'killing',
  'failed',
  'repairing',
];
/** With these limits, the reports of a hundred groups fit into one heartbeat. */
const MAX = { states: 128, codes: 2, codeLength: 40 };
export const LONGEST_DETAIL = 80;
/** Its resource stays `started`, so it raises no alert. */
const PENDING = 'SERVICE_RESTART_PENDING';
/** The codes whose detail goes into the heartbeat. A trace masks each detail, so only the code may decide that. */
const QUOTED = [
  /^(FILESYSTEM_(FILLING|FULL|HIDDEN)|PROBE_\w+|SERVICE_\w+)$/,
  /^(APPLICATION_DEGRADED|PATH_NOT_TRUSTED|CONTAINER_VOLUME_UNMAPPED)$/,
];

type Definitions = readonly ResourceDefinition[];
export type Condition = {
  readonly state: string;
  readonly code: string | null;
  readonly detail?: string;
};
/** `warning` says how full a file system is, or why an application is degraded. */
type Reported = Condition & {
  readonly warning?: string | undefined;
  readonly pendingRestart?: string | undefined;
};

export type ResourceReport = Pick<LocalGroup, 'resources' | 'stalled' | 'recoveryMs'>;

/** The last answer of a monitor. `code` is null if the resource is well. */
export type Health = {
  readonly code: string | null;
  readonly detail?: string;
  readonly isStalled?: true;
  readonly isSuspect?: true;
  /** When the monitor last found the resource well. Missing: it works. */
  readonly wellMs?: Millis | undefined;
  readonly pendingRestart?: string;
};

/** A resource that is busy, or whose probe has failed, but not often enough for a restart. */
export type Suspect = Readonly<Record<'resource' | 'code' | 'detail', string> & { wellMs: Millis }>;

/** Keeps what the monitors and the starts of one run have shown, and makes the report from it. */
export class ResourceReporter {
  report: ResourceReport = {};
  /** A heartbeat names the resources by their position in this list. */
  private names: readonly string[] = [];
  /** The last answer of each resource's monitor. */
  private readonly health = new Map<string, Health>();
  /** By resource: its monitor's last estimate of a crash recovery. */
  private readonly recoveriesMs = new Map<string, Millis>();
  /** The configured start timeouts that this epoch has raised, by resource. */
  private readonly raised = new Map<string, Millis>();
  /** How long a start needed that would have failed with its configured timeout. */
  private readonly neededMs = new Map<string, Millis>();

  /** `inForce` are the `configured` resources with the start timeouts of this epoch. */
  constructor(configured: Definitions, inForce: Definitions) {
    this.follow(inForce);
    for (const [at, { name, startTimeoutMs }] of configured.entries()) {
      if (inForce[at]?.startTimeoutMs !== startTimeoutMs) this.raised.set(name, startTimeoutMs);
    }
  }

  /** The readers know the committed definition, which is ahead of the run during an edit. */
  follow(committed: Definitions): void {
    this.names = committed.map(({ name }) => name);
  }

  noteHealth(resource: string, health: Health): void {
    this.health.set(resource, health);
  }

  noteRecovery(resource: string, recoveryMs: Millis | null): void {
    if (recoveryMs === null) this.recoveriesMs.delete(resource);
    else this.recoveriesMs.set(resource, recoveryMs);
  }

  forgetMonitor(resource: string): void {
    this.health.delete(resource);
    this.recoveriesMs.delete(resource);
  }

  /** Returns a line for the log. Null: the configured timeout would have sufficed. */
  measureStart(resource: string, { startedMs, endedMs, quietMs }: ActionEnd): string | null {
    const neededMs = quietMs ?? endedMs - startedMs;
    if (neededMs <= (this.raised.get(resource) ?? Infinity)) return null;
    this.neededMs.set(resource, neededMs);
    return `${resource}: START_TIMEOUT_SHORT ${timeThatSuffices(neededMs)}`;
  }

  isAiling(resource: string): boolean {
    const { isStalled, isSuspect } = this.health.get(resource) ?? {};
    return isStalled === true || isSuspect === true;
  }

  /** One that the group needs. `states` is asked only if a probe has failed. */
  suspectAmong(states: () => readonly RunResource[]): Suspect | null {
    for (const [resource, { isStalled, code, detail = '', wellMs }] of this.health) {
      if (isStalled || code === null || wellMs === undefined) continue;
      if (!states().some((known) => known.name === resource && isNeeded(known))) continue;
      return { resource, code, detail, wellMs };
    }
    return null;
  }

  stalledAmong(resources: readonly RunResource[]): readonly RunResource[] {
    return stalledAmong(resources, this.health);
  }

  update(states: readonly RunResource[]): void {
    const byName = new Map(states.map((resource) => [resource.name, resource]));
    // An edit has added it, and the run has not got it yet.
    const absent = { type: '', state: 'stopped', code: null, unmanaged: false } as const;
    const resources = this.names.map((name) => byName.get(name) ?? { name, ...absent });
    this.report = {
      ...reportOn(resources, this.health, this.neededMs),
      ...recoveryOf(resources, this.recoveriesMs),
    };
  }
}

/**
 * `resources` are in the order of the group's definition. Both maps go by their names. `neededMs` has the starts that
 * would have failed with their configured timeout.
 */
export function reportOn(
  resources: readonly RunResource[],
  health: ReadonlyMap<string, Health>,
  neededMs: ReadonlyMap<string, Millis>,
): ResourceReport {
  const conditions = resources.map((resource) => {
    if (resource.failure !== undefined && resource.state !== 'started') {
      const text = resource.failure.detail.replace(/[^ -~]+/g, ' ');
      return { state: 'failed', code: resource.failure.code, warning: text || undefined };
    }
    const { code = null, detail = '', pendingRestart } = health.get(resource.name) ?? {};
    if (code !== null) {
      const isQuoted = QUOTED.some((codes) => codes.test(code));
      return {
        state: 'degraded',
        code,
        warning: isQuoted ? detail.replace(/[^ -~]/g, '?') : undefined,
      };
    }
    const tookMs = neededMs.get(resource.name);
    if (resource.state !== 'started') return resource;
    if (tookMs === undefined) return { ...resource, pendingRestart };
    return { state: 'degraded', code: 'START_TIMEOUT_SHORT', detail: timeThatSuffices(tookMs) };
  });
  const stalled = stalledAmong(resources, health);
  const lacksLink = resources.some(({ state }) => state === 'repairing');
  const cause = stalled.some(isStorage) ? 'storage' : lacksLink ? 'link' : 'gateway';
  const waits = lacksLink || stalled.length > 0;
  return { ...packResources(conditions), ...(waits && { stalled: cause }) };
}

/** The resources that the group waits for. It moves if that lasts. */
function stalledAmong(
  resources: readonly RunResource[],
  health: ReadonlyMap<string, Health>,
): readonly RunResource[] {
  return resources.filter(
    (resource) =>
      isNeeded(resource) && (health.get(resource.name)?.isStalled || isSlowTakeover(resource)),
  );
}

const isNeeded = ({ unmanaged, isOptional }: RunResource): boolean => !unmanaged && !isOptional;

/** The estimates go by resource. They add up, because the applications of a group usually start one after another. */
export function recoveryOf(
  resources: readonly unknown[],
  estimatesMs: ReadonlyMap<string, Millis>,
): ResourceReport {
  // The states of a very large group leave no space for it.
  if (estimatesMs.size === 0 || resources.length > MAX.states / 2) return {};
  const recoveryMs = estimatesMs.values().reduce((sum, ms) => sum + ms, 0);
  // A peer refuses the whole heartbeat if this is no such number.
  return recoveryMs >= 0 && Number.isFinite(recoveryMs) ? { recoveryMs } : {};
}

/** No monitor watches a disk yet while it starts. Its agent has a message for the operator only while it waits. */
function isSlowTakeover({ type, state, detail }: RunResource): boolean {
  return (
    isDisk({ type }) && (state === 'preparing' || state === 'starting') && detail !== undefined
  );
}

/** `resources` are in the order of the group's definition. */
export function packResources(resources: readonly Reported[]): Pick<LocalGroup, 'resources'> {
  const states = resources.slice(0, MAX.states).map(({ state }) => STATES.indexOf(state));
  const pending = resources.flatMap(({ pendingRestart }, at) =>
    pendingRestart === undefined ? [] : [{ at, code: PENDING }],
  );
  if (resources.every(({ state }) => state === 'started')) {
    if (pending.length === 0) return {};
    // With one pending restart, there is space for the names of its settings.
    const [only] = pending.length === 1 ? pending : [];
    const detail = resources[only?.at ?? -1]?.pendingRestart?.replace(/[^ -~]/g, '?');
    const note = only &&
      detail && { note: { at: only.at, detail: beginningOf(detail, LONGEST_DETAIL) } };
    const hasSpace = states.length <= MAX.states / 2;
    return { resources: { states, codes: pending.slice(0, MAX.codes), ...(hasSpace && note) } };
  }
  const codes = resources.flatMap(({ state, code }, at) =>
    code === null || state === 'started' ? [] : [{ at, code: code.slice(0, MAX.codeLength) }],
  );
  // A warning may last for months, so it must not hide the news of another resource.
  const isAlone =
    codes.length === 1 && resources.every((resource) => resource.detail === undefined);
  const [note] = resources.flatMap(({ detail, warning }, at) => {
    const text = detail ?? (isAlone ? warning : undefined);
    return text === undefined ? [] : { at, detail: beginningOf(text, LONGEST_DETAIL) };
  });
  if (note === undefined)
    return { resources: { states, codes: [...codes, ...pending].slice(0, MAX.codes) } };
  // The note takes its space from the other fields.
  return { resources: { states: states.slice(0, MAX.states / 2), codes: codes.slice(0, 1), note } };
}

export function isAnyStopping(resources: LocalGroup['resources']): boolean {
  return resources?.states.includes(STATES.indexOf('stopping')) === true;
}

/** `report` is null if the owner is not heard. */
export function unpackResource(report: LocalGroup | null, at: number): Condition {
  if (report?.resources === undefined) {
    return { state: report?.state === 'serving' ? 'started' : 'unknown', code: null };
  }
  const { states, codes, note } = report.resources;
  const code = codes.find((candidate) => candidate.at === at)?.code ?? null;
  return {
    state: STATES[states[at] ?? -1] ?? 'unknown',
    code,
    ...(note?.at === at && { detail: note.detail }),
  };
}
