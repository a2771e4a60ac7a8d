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
import { Action } from '../../owner/action.ts';
import { Adoption } from '../../owner/adoption.ts';
import { Change } from '../../owner/change.ts';
import { GroupResources } from '../../owner/group-resources.ts';
import { GroupRun } from '../../owner/group-run.ts';
import { Kills } from '../../owner/kills.ts';
import { RepairBudget } from '../../owner/repair-budget.ts';
import { Retry } from '../../owner/retry.ts';
import { Slots } from '../../owner/run-slots.ts';
import { StorageProof } from '../../owner/storage-proof.ts';
import { Supervised } from '../../owner/supervised.ts';
import { Supervisor } from '../../owner/supervisor.ts';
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
import { MemberRun } from '../../volume/member-run.ts';
import { DarkPoll } from '../detector/dark-poll.ts';
import { Detection } from '../detector/detection.ts';
import { HeartbeatSender } from '../detector/heartbeat-sender.ts';
import { LastServed } from '../detector/last-served.ts';
import { PulseOwner } from '../detector/pulse-owner.ts';
import { PulseVoter } from '../detector/pulse-voter.ts';
import { PulseWatch } from '../detector/pulse-watch.ts';
import { ReachReport } from '../detector/reach-report.ts';
import { Driver } from '../driver.ts';
import { ExtensionExpiry } from '../lease/extension-expiry.ts';
import { Isolation } from '../lease/isolation.ts';
import { LeaseGranter } from '../lease/lease-granter.ts';
import { LeaseHolder } from '../lease/lease-holder.ts';
import { Restart } from '../lease/restart.ts';
import { TeardownEvidence } from '../lease/teardown-evidence.ts';
import { BootReport } from '../members/boot-report.ts';
import { Members } from '../members/members.ts';
import { MembershipReconciler } from '../members/membership-reconciler.ts';
import { RollbackGuard } from '../members/rollback-guard.ts';
import { Cover } from '../owner/cover.ts';
import { GroupChanges } from '../owner/group-changes.ts';
import { GroupHandover } from '../owner/group-handover.ts';
import { InterruptionAccount } from '../owner/interruption-account.ts';
import { LateStops } from '../owner/late-stops.ts';
import { LocalGroups } from '../owner/local-groups.ts';
import { OwnedGroup } from '../owner/owned-group.ts';
import { PlannedStop } from '../owner/planned-stop.ts';
import { Preflight } from '../owner/preflight.ts';
import { Reannouncer } from '../owner/reannouncer.ts';
import { ResourceReporter } from '../owner/resource-report.ts';
import { ServiceRecord } from '../owner/service-record.ts';
import { Leader } from '../planner/leader.ts';
import { MajorityWatch } from '../planner/majority-watch.ts';
import { TimeoutsChanger } from '../planner/timeouts-changer.ts';
import { EarlyElection } from '../raft/early-election.ts';
import { EntryCheck } from '../raft/entry-check.ts';
import { MinimumLevel } from '../raft/minimum-level.ts';
import { Proposals } from '../raft/proposals.ts';
import { RaftLoop } from '../raft/raft-loop.ts';
import { Reads } from '../raft/reads.ts';
import { Replica } from '../raft/replica.ts';
import { Settings } from '../raft/settings.ts';
import { LocalVolumes } from '../volume/local-volumes.ts';
import { LockRelay } from '../volume/lock-relay.ts';
import { Membership } from '../volume/membership.ts';
import { LeaderPlacement } from '../witness/leader-placement.ts';
import { WitnessLink } from '../witness/witness-link.ts';
import { WitnessPrecedence } from '../witness/witness-precedence.ts';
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
  Cover,
  GroupHandover,
  PlannedStop,
  ServiceRecord,
  InterruptionAccount,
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
  WitnessPrecedence,
  LeaderPlacement,
  LocalVolumes,
  Membership,
  MemberRun,
  BootReport,
  MinimumLevel,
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
