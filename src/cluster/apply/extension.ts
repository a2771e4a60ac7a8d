/**
 * An extension is one long lease of a node, granted by a commit. It carries the node's groups and mounts through a
 * restart of its daemon, or through a disarm. While it stands, the log takes no unfinished epoch from that node
 * (`apply.ts`, `volume-generation.ts`). So every later leader honours it.
 *
 * An extension is never replaced, because a late command could then shorten it. It ends with `end-extension`, or on an
 * operator's word. Reference: src/lease/README.md, "Restart and disarm".
 */

import { durationText } from '../../lib/duration.ts';
import type { NodeId } from '../../lib/ids.ts';
import { withoutFormerOwners } from '../power-duty.ts';
import { extensionOfNode, groupOf, holderOf } from '../queries.ts';
import type { ClusterState, Extension } from '../state.ts';
import {
  accept,
  acceptGroup,
  type GroupRule,
  type MemberRule,
  type Rule,
  refuse,
  without,
} from './result.ts';

export const extend: MemberRule<'extend'> = (state, _member, { kind: _, node, ...terms }) => {
  if (extensionOfNode(state, node) !== null) return refuse('LEASE_EXTENDED', `node ${node}`);
  return accept(withExtension(state, node, { ...terms, isHeld: false, isSilent: false }));
};

export const extensionHeld: Rule<'extension-held'> = (state, { node, id }) => {
  const extension = extensionOfNode(state, node);
  if (extension?.id !== id || extension.isHeld) return accept(state);
  const detail = `${durationText(extension.forMs)}, for a ${extension.purpose}`;
  const held = withExtension(state, node, { ...extension, isHeld: true });
  return accept(held, { event: 'extended', node, detail });
};

export const endExtension: Rule<'end-extension'> = (state, { node, id, detail }) => {
  if (extensionOfNode(state, node)?.id !== id) return accept(state);
  return accept(withExtension(state, node, null), { event: 'extension-ended', node, detail });
};

export const vacated: GroupRule<'vacated'> = (state, group, { node }) => {
  if (holderOf(group) !== node) return acceptGroup(state, group);
  const unfinished = group.unfinished.map((ownership) =>
    ownership.epoch === group.epoch ? { ...ownership, isVacated: true as const } : ownership,
  );
  return acceptGroup(state, { ...group, unfinished });
};

export const ownerSilent: Rule<'owner-silent'> = (state, { node, isSilent }) => {
  const extension = extensionOfNode(state, node);
  if (extension === null || extension.isSilent === isSilent) return accept(state);
  const line = isSilent ? ({ event: 'owner-silent', node } as const) : null;
  return accept(withExtension(state, node, { ...extension, isSilent }), line);
};

/** A late copy names a longer remaining time, and changes nothing. */
export const extensionsCounted: Rule<'extensions-counted'> = (before, { left }) => {
  let state = before;
  for (const { node, id, leftMs } of left) {
    const extension = extensionOfNode(state, node);
    if (extension?.id === id && leftMs < (extension.leftMs ?? extension.forMs))
      state = withExtension(state, node, { ...extension, leftMs });
  }
  return accept(state);
};

export const disarm: Rule<'disarm'> = (before, command) => {
  const { forMs, expiresAtMs, by } = command;
  let state: ClusterState = { ...before, disarmed: { forMs, expiresAtMs, by } };
  // An earlier extension does not fulfil this request.
  for (const [node, earlier] of Object.entries(before.extensions ?? {}))
    state = withExtension(state, node, { ...earlier, isHeld: false });
  return accept(state, { event: 'disarmed', detail: `for ${durationText(forMs)}, by ${by}` });
};

export const arm: Rule<'arm'> = (state, command) => {
  const { expiredByMs = Infinity, by } = command;
  const { disarmed, ...armed } = state;
  if (disarmed === undefined || disarmed.expiresAtMs > expiredByMs) return accept(state);
  return accept(armed, { event: 'armed', detail: `by ${by}` });
};

export const vouch: Rule<'vouch'> = (before, command) => {
  const state = command.nodes.reduce((each, node) => withExtension(each, node, null), before);
  const groups = { ...state.groups };
  for (const name of command.groups) {
    const group = groupOf(state, name);
    if (group === null) return refuse('UNKNOWN_GROUP', `group ${name}`);
    // The next start needs no power fence, so the group must not back off for it.
    const failures = group.failures.filter(({ code }) => code !== 'POWER_FENCE_FAILED');
    groups[name] = withoutFormerOwners({ ...group, failures });
  }
  const [group = null] = command.groups.length === 1 ? command.groups : [];
  const detail = `with force, by ${command.by}`;
  return accept({ ...state, groups }, { event: 'armed', group, detail });
};

export function withExtension(
  { extensions: before = {}, ...state }: ClusterState,
  node: NodeId,
  extension: Extension | null,
): ClusterState {
  const extensions = extension === null ? without(before, node) : { ...before, [node]: extension };
  return Object.keys(extensions).length === 0 ? state : { ...state, extensions };
}
