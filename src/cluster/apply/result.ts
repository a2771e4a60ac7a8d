/** The rule for one command, and its result: a refusal, or the next state with a line for the history. */
import type { Epoch } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import type { Command, CommandOf } from '../command.ts';
import type { ClusterState, GroupState, HistoryEntry, MemberState, VolumeState } from '../state.ts';

export type Refused = { readonly ok: false; readonly code: ProblemCode; readonly detail: string };

/** `apply` fills in the other fields. */
export type Line = Pick<HistoryEntry, 'event'> & Partial<HistoryEntry>;

type Accepted = {
  readonly ok: true;
  readonly state: ClusterState;
  readonly epoch: Epoch | null;
  readonly line: Line | null;
};

export type ApplyResult = Accepted | Refused;

type Kind = Command['kind'];
export type Rule<K extends Kind> = (state: ClusterState, command: CommandOf<K>) => ApplyResult;
/** It also gets the member, group or volume that the command names. The caller refuses an unknown name. */
export type RuleOn<S, C> = (state: ClusterState, subject: S, command: C) => ApplyResult;
export type MemberRule<K extends Kind> = RuleOn<MemberState, CommandOf<K>>;
export type GroupRule<K extends Kind> = RuleOn<GroupState, CommandOf<K>>;
export type VolumeRule<K extends Kind> = RuleOn<VolumeState, CommandOf<K>>;

export function refuse(code: ProblemCode, detail: string): Refused {
  return { ok: false, code, detail };
}

export function accept(state: ClusterState, line: Line | null = null): ApplyResult {
  return { ok: true, state, epoch: null, line };
}

/** Accepts a command about one group. `group` is the group afterwards. */
export function acceptGroup(before: ClusterState, group: GroupState, line?: Line): ApplyResult {
  const { epoch, definition } = group;
  const name = definition.group;
  const isSame = before.groups[name] === group;
  const state = isSame ? before : { ...before, groups: withEntry(before.groups, name, group) };
  return { ok: true, state, epoch, line: line ? { group: name, epoch, ...line } : null };
}

/** Accepts a command about one volume. `volume` is the volume afterwards. */
export function acceptVolume(before: ClusterState, volume: VolumeState, line?: Line): ApplyResult {
  const { definition, generation } = volume;
  return accept(
    withVolume(before, volume),
    line && { volume: definition.volume, generation, ...line },
  );
}

export function withVolume(state: ClusterState, volume: VolumeState): ClusterState {
  return { ...state, volumes: { ...state.volumes, [volume.definition.volume]: volume } };
}

export function withMember(state: ClusterState, member: MemberState): ClusterState {
  return { ...state, members: { ...state.members, [member.member.node]: member } };
}

/** The output of failed programs is cut, since every snapshot carries it. */
const DETAIL_LIMIT = 1_000;

export function clipped(detail: string): string {
  return detail.length <= DETAIL_LIMIT ? detail : `${detail.slice(0, DETAIL_LIMIT - 1)}…`;
}

/** A copy of the table with one new value. For 1000 entries, the loop is four times as fast as a spread. */
export function withEntry<T>(
  table: Readonly<Record<string, T>>,
  name: string,
  value: T,
): Record<string, T> {
  const copy: Record<string, T> = {};
  for (const key of Object.keys(table)) copy[key] = table[key] as T;
  copy[name] = value;
  return copy;
}

/** A copy of the table without one name. */
export function without<T>(table: Readonly<Record<string, T>>, name: string): Record<string, T> {
  return Object.fromEntries(Object.entries(table).filter(([key]) => key !== name));
}
