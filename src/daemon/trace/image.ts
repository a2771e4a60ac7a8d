/**
 * Converts events, outputs and whole drivers to JSON values and back. JSON lacks bytes, infinite numbers,
 * maps, sets, classes and shared objects, so an image writes each of them as `{ "$": tag, "of": … }`.
 *
 * Every field passes through the mask on its way into an image.
 */

import { ClockCheck } from '../../detector/clock-check.ts';
import { FailureDetector } from '../../detector/detector.ts';
import { GroupStatusReceiver, GroupStatusSender } from '../../detector/group-status.ts';
import { LinkWatch } from '../../detector/link-watch.ts';
import { PeerClock } from '../../detector/peer-clock.ts';
import { PeerWatch } from '../../detector/peer-watch.ts';
import { LapseRecord } from '../../lease/lapse-record.ts';
import { LeaseLedger } from '../../lease/lease-ledger.ts';
import { LeaseLength } from '../../lease/lease-length.ts';
import { NodeLease } from '../../lease/node-lease.ts';
import { OpenRenewals } from '../../lease/open-renewals.ts';
import { OwnerExtension } from '../../lease/owner-extension.ts';
import { assert, assertDefined } from '../../lib/assert.ts';
import { SeededRandom } from '../../lib/random.ts';
import { Focus } from '../../planner/focus.ts';
import { GroupAges } from '../../planner/group-ages.ts';
import { NodeAges } from '../../planner/node-ages.ts';
import { StallAges } from '../../planner/stall-ages.ts';
import { CatchUp } from '../../planner/voters/catch-up.ts';
import { ConfigurationHistory } from '../../raft/configuration.ts';
import { RaftCore } from '../../raft/core.ts';
import { RaftLog } from '../../raft/log.ts';
import { Outbox } from '../../raft/outbox.ts';
import { Progress } from '../../raft/progress.ts';
import { Engagement } from '../../raft/witness/engagement.ts';
import { WitnessProxy } from '../../raft/witness/proxy.ts';
import { WriteQueue } from '../../raft/write-queue.ts';
import { Action } from '../../resources/run/action.ts';
import { Adoption } from '../../resources/run/adoption.ts';
import { Change } from '../../resources/run/change.ts';
import { GroupResources } from '../../resources/run/group-resources.ts';
import { GroupRun } from '../../resources/run/group-run.ts';
import { Kills } from '../../resources/run/kills.ts';
import { RepairBudget } from '../../resources/run/repair-budget.ts';
import { Retry } from '../../resources/run/retry.ts';
import { Slots } from '../../resources/run/run-slots.ts';
import { StorageProof } from '../../resources/run/storage-proof.ts';
import { Supervised } from '../../resources/run/supervised.ts';
import { Supervisor } from '../../resources/run/supervisor.ts';
import { MemberRun } from '../../volume/member-run.ts';
import { Deference } from '../consensus/deference.ts';
import { EarlyElection } from '../consensus/early-election.ts';
import { EntryCheck } from '../consensus/entry-check.ts';
import { Proposals } from '../consensus/proposals.ts';
import { RaftLoop } from '../consensus/raft-loop.ts';
import { Reads } from '../consensus/reads.ts';
import { Replica } from '../consensus/replica.ts';
import { Settings } from '../consensus/settings.ts';
import { WitnessLink } from '../consensus/witness-link.ts';
import { Driver } from '../driver.ts';
import { DarkPoll } from '../leader/dark-poll.ts';
import { Leader } from '../leader/leader.ts';
import { LeaderPlacement } from '../leader/leader-placement.ts';
import { LeaseGranter } from '../leader/lease-granter.ts';
import { MajorityWatch } from '../leader/majority-watch.ts';
import { MembershipReconciler } from '../leader/membership-reconciler.ts';
import { TimeoutsChanger } from '../leader/timeouts-changer.ts';
import { GroupChanges } from '../owner/group-changes.ts';
import { Isolation } from '../owner/isolation.ts';
import { LateStops } from '../owner/late-stops.ts';
import { LeaseHolder } from '../owner/lease-holder.ts';
import { LocalGroups } from '../owner/local-groups.ts';
import { OwnedGroup } from '../owner/owned-group.ts';
import { PlannedStop } from '../owner/planned-stop.ts';
import { Preflight } from '../owner/preflight.ts';
import { Reannouncer } from '../owner/reannouncer.ts';
import { ResourceReporter } from '../owner/resource-report.ts';
import { Restart } from '../owner/restart.ts';
import { ServiceRecord } from '../owner/service-record.ts';
import { BootReport } from '../peers/boot-report.ts';
import { Detection } from '../peers/detection.ts';
import { ExtensionExpiry } from '../peers/extension-expiry.ts';
import { HeartbeatSender } from '../peers/heartbeat-sender.ts';
import { LastServed } from '../peers/last-served.ts';
import { Members } from '../peers/members.ts';
import { PulseOwner } from '../peers/pulse-owner.ts';
import { PulseVoter } from '../peers/pulse-voter.ts';
import { PulseWatch } from '../peers/pulse-watch.ts';
import { ReachReport } from '../peers/reach-report.ts';
import { RollbackGuard } from '../peers/rollback-guard.ts';
import { TeardownEvidence } from '../peers/teardown-evidence.ts';
import { LocalVolumes } from '../volumes/local-volumes.ts';
import { LockRelay } from '../volumes/lock-relay.ts';
import { Membership } from '../volumes/membership.ts';
import type { Mask } from './mask.ts';

/** Every class that a driver may hold. Such a class has no `#private` member, and stores no function. */
const CLASSES: Readonly<Record<string, { readonly prototype: object }>> = {
  Driver,
  SeededRandom,
  Proposals,
  Reads,
  Replica,
  RaftLoop,
  EntryCheck,
  LockRelay,
  RaftCore,
  RaftLog,
  ConfigurationHistory,
  Outbox,
  Progress,
  WriteQueue,
  Members,
  TeardownEvidence,
  HeartbeatSender,
  GroupStatusSender,
  GroupStatusReceiver,
  Detection,
  LastServed,
  FailureDetector,
  PeerWatch,
  LinkWatch,
  PeerClock,
  ClockCheck,
  Leader,
  LeaseGranter,
  LeaseLedger,
  MembershipReconciler,
  CatchUp,
  GroupAges,
  NodeAges,
  StallAges,
  LocalGroups,
  OwnedGroup,
  PlannedStop,
  ServiceRecord,
  GroupResources,
  GroupRun,
  Action,
  Adoption,
  Change,
  Retry,
  StorageProof,
  Supervised,
  Supervisor,
  Slots,
  NodeLease,
  LeaseHolder,
  Preflight,
  LapseRecord,
  MajorityWatch,
  ReachReport,
  LeaseLength,
  OpenRenewals,
  Kills,
  RepairBudget,
  GroupChanges,
  ResourceReporter,
  Restart,
  RollbackGuard,
  WitnessLink,
  WitnessProxy,
  Engagement,
  Isolation,
  Deference,
  LeaderPlacement,
  LocalVolumes,
  Membership,
  MemberRun,
  BootReport,
  LateStops,
  Reannouncer,
  OwnerExtension,
  ExtensionExpiry,
  Focus,
  Settings,
  TimeoutsChanger,
  PulseWatch,
  DarkPoll,
  EarlyElection,
  PulseOwner,
  PulseVoter,
  Object,
};
const NAMES = new Map(Object.entries(CLASSES).map(([name, { prototype }]) => [prototype, name]));

type Fields = Record<string, unknown>;

/**
 * With `shared`, an object that occurs again becomes a reference: its number in the order of the walk.
 * A driver needs this, because its parts point at each other.
 *
 * @throws AssertionFailure for a function, or for a class that is missing from `CLASSES`.
 */
export function toImage(value: unknown, mask: Mask, shared?: Map<object, number>): unknown {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  if (typeof value === 'number')
    return Number.isFinite(value) ? value : { $: 'number', of: `${value}` };
  if (value === undefined) return { $: 'undefined' };
  assert(typeof value === 'object', 'a trace holds only data');
  if (value instanceof Uint8Array) return { $: 'bytes', of: mask.bytes(value) };
  if (shared?.has(value)) return { $: 'same', of: shared.get(value) };
  shared?.set(value, shared.size);
  const inner = (child: unknown): unknown => toImage(child, mask, shared);
  if (Array.isArray(value)) return value.map(inner);
  if (value instanceof Set) return { $: 'set', of: Array.from(value, inner) };
  if (value instanceof Map) return { $: 'map', of: Array.from(value, (pair) => pair.map(inner)) };
  const name = NAMES.get(Object.getPrototypeOf(value) ?? Object.prototype);
  if (name === undefined) assert(false, `add ${value.constructor.name} to the classes of a trace`);
  const fields: Fields = {};
  for (const key in value) fields[key] = inner(mask.field(key, (value as Fields)[key]));
  return name === 'Object' && !('$' in fields) ? fields : { $: name, of: fields };
}

/** The inverse of `toImage`. It runs no constructor. It throws if the value is no image. */
export function fromImage(image: unknown, shared: object[] = []): unknown {
  if (typeof image !== 'object' || image === null) return image;
  const inner = (value: unknown): unknown => fromImage(value, shared);
  const numbered = <T extends object>(object: T): T => {
    shared.push(object);
    return object;
  };
  const plain = { $: Array.isArray(image) ? 'array' : 'Object', of: image };
  const { $: tag, of } = ('$' in image ? image : plain) as { $: string; of: unknown };
  switch (tag) {
    case 'undefined':
      return undefined;
    case 'number':
      return Number(of);
    case 'bytes':
      return new Uint8Array(Buffer.from(String(of), 'base64'));
    case 'same':
      return assertDefined(shared[Number(of)], 'a shared object');
    case 'array':
      return Object.assign(numbered([]), (of as unknown[]).map(inner));
    case 'set': {
      const set = numbered(new Set());
      for (const value of of as unknown[]) set.add(inner(value));
      return set;
    }
    case 'map': {
      const map = numbered(new Map());
      for (const [key, value] of of as unknown[][]) map.set(inner(key), inner(value));
      return map;
    }
    default: {
      const { prototype } = assertDefined(CLASSES[tag], `the class ${tag}`);
      const object: Fields = numbered(Object.create(prototype));
      for (const [key, value] of Object.entries(of as Fields)) object[key] = inner(value);
      return object;
    }
  }
}
