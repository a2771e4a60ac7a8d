/** A heartbeat says that its sender is alive, which peers it hears, and which groups it could take. */
import { z } from 'zod';
import { bytes, counter, epoch, finite, id, list, millis, name } from '../lib/schema.ts';
import { mirrorReportSchema } from './mirror-report.ts';

export type LinkState = 'alive' | 'suspect' | 'dead';

/** A digest of the uids and gids of the users that write to a group's file systems. */
const accounts = counter.optional();

/** A position in `REACHES` (`client-network.ts`). Missing: the sender has no result for the group. */
const reach = counter.optional();

const preflight = z.object({
  group: id,
  eligible: z.boolean(),
  /** Why not. With `eligible`, it is a warning: the service will probably not work there. */
  code: id.nullable(),
  /** Its cause, such as a file and a line, or the user that is missing. */
  detail: name.optional(),
  /** How long ago the sender verified this. */
  ageMs: millis,
  accounts,
  reach,
});
/** Whether a node could take a group now: it has verified the disks and holds none of the resources. */
export type Preflight = Readonly<z.infer<typeof preflight>>;

const stallCauseSchema = z.enum(['storage', 'gateway', 'link']);
export type StallCause = z.infer<typeof stallCauseSchema>;

export const localGroupSchema = z.object({
  group: id,
  epoch,
  state: z.enum(['stopped', 'starting', 'serving', 'frozen', 'stopping', 'failed']),
  /** What the group waits for (`planner/stall.ts`). Missing: nothing. */
  stalled: stallCauseSchema.optional(),
  /** No grant covers the epoch now (`planner/no-lease.ts`). */
  lacksLease: z.literal(true).optional(),
  accounts,
  reach,
  /** This application cannot be brought down. The owner keeps its lease, or it must reset its machine. */
  blockedBy: name.optional(),
  /** Only for `status`: how long its databases would recover after a crash now. Missing: unknown. */
  recoveryMs: millis.optional(),
  /** Only for `status`. Missing: all resources are started (`daemon/owner/resource-report.ts`). */
  resources: z
    .object({
      states: list(z.int()),
      codes: list(z.object({ at: counter, code: name })),
      note: z.object({ at: counter, detail: name }).optional(),
    })
    .optional(),
});
/** What a node really does for a group. The committed state may differ. */
export type LocalGroup = Readonly<z.infer<typeof localGroupSchema>>;

const groupNews = z.object({
  group: id,
  preflight: preflight.optional(),
  local: localGroupSchema.optional(),
});
/** All that a node has to say about one group now. A missing part is gone from its report. */
export type GroupNews = Readonly<z.infer<typeof groupNews>>;

// The receiver collects all pieces of a round, so their number needs a bound.
const piece = z.object({ round: counter, at: counter, of: counter.max(4_096) });
/** One part of a node's report about its groups. `of` is 0 when there is no news. */
export type Piece = Readonly<z.infer<typeof piece>>;

const place = { term: counter, index: counter };
export const logWatermarksSchema = list(
  z.object({
    peerId: name,
    incarnation: counter,
    ...place,
    /** The place at which this incarnation found its log. */
    began: z.object(place),
    signature: bytes,
  }),
);
/** A member's signed word on how far its log was durable (`daemon/members/rollback-guard.ts`). */
export type LogWatermark = Readonly<z.infer<typeof logWatermarksSchema>[number]>;

export const lapsesSchema = z.object({
  count: counter,
  cause: name,
  agoMs: finite,
  /** Null: it had not ended. */
  lastedMs: finite.nullable(),
});
/** How often a node's lease has lapsed since its daemon started. All other fields describe the last lapse. */
export type Lapses = Readonly<z.infer<typeof lapsesSchema>>;

export const waitTimeSchema = z.object({
  group: id,
  code: id,
  lastedMs: finite,
  /** Until the leader's next step. Null: time alone changes nothing. */
  leftMs: finite.nullable(),
});
/** How long the leader has waited with one code, and how long it will go on. */
export type WaitTime = Readonly<z.infer<typeof waitTimeSchema>>;

export const ownerWaitSchema = z.object({
  group: id,
  epoch,
  /** Missing: the owner waits for the end of the previous owner's lease. */
  action: z.object({ verb: id, resource: name }).optional(),
  lastedMs: finite,
  /** Until the wait ends at the latest. Progress of the action renews it. Null: it has no deadline. */
  leftMs: finite.nullable(),
});
/** How long an owner has waited for one step of a start or a stop, and how long it will go on. */
export type OwnerWait = Readonly<z.infer<typeof ownerWaitSchema>>;

/** A heartbeat carries this many waits of each kind. Of further groups, only the node that waits has the times. */
export const MOST_WAITS = 16;

export const leftoverSchema = z.object({ group: id, resource: name });
/** An optional resource that could not be stopped on a node, and may still run there. */
export type Leftover = Readonly<z.infer<typeof leftoverSchema>>;
export const MOST_LEFTOVERS = 4;

export const MOST_FAILING_RECEIVERS = 8;
export const receiverReportSchema = z.object({
  failing: list(z.object({ receiver: name, detail: name }), MOST_FAILING_RECEIVERS),
  working: counter.describe('how many of its other receivers take warnings'),
});
/** The receivers to which a node cannot send its notifications (`operator/notify/outbox.ts`). */
export type ReceiverReport = Readonly<z.infer<typeof receiverReportSchema>>;

export const heartbeatSchema = z.object({
  from: id,
  /** Random at every start of a daemon. */
  incarnation: counter,
  sequence: counter,
  /** The sender's monotonic clock. If it jumps ahead, the receiver's machine was paused. */
  sentMs: millis,
  hears: list(z.object({ node: id, interconnect: id })),
  /** How late the sender's event loop ran lately. A late node accuses no peer. */
  lateMs: millis,
  preflight: list(preflight),
  groups: list(localGroupSchema),
  /** The newest watermark of each member, as the sender knows it. Most heartbeats have none. */
  watermarks: logWatermarksSchema.optional(),
  /** The sender's promise to the daemons with these incarnations (`daemon/detector/pulse-owner.ts`). */
  pulse: z.object({ terms: id, revision: counter, watches: list(counter) }).optional(),
  /** Only on the wire: the driver never sees it (`daemon/detector/io/ping-keys.ts`). */
  pingKey: id.optional(),
  /** Only for `why`. Missing: there was none. */
  lapses: lapsesSchema.optional(),
  /** Only for `why`, and only from the leader: the first few groups that wait. */
  waits: list(waitTimeSchema).optional(),
  /** Only for `why`: the first few groups that wait on the sender (`daemon/owner/io/owner-waits.ts`). */
  ownerWaits: list(ownerWaitSchema).optional(),
  /** Only for operators: the first few (`daemon/owner/io/leftovers.ts`). */
  leftovers: list(leftoverSchema).optional(),
  /** Only for operators: through this path, another user can change the sender's own files. */
  exposed: name.optional(),
  /** Only for operators. Missing: no receiver of the sender fails. */
  receivers: receiverReportSchema.optional(),
  /** Only for operators: the first few mirrors of the sender that are not redundant, or that have a lag. */
  mirrors: list(mirrorReportSchema).optional(),
  /** The code of the problem that the sender has with the witness. */
  witnessProblem: id.optional(),
  /** Which part of `preflight` and `groups` this is. Missing: both are complete. */
  piece: piece.optional(),
  /** The groups that have changed lately. This is newer than any piece. */
  news: list(groupNews).optional(),
  /** The highest feature level that the sender knows (`cluster/level.ts`). */
  level: counter,
});
export type Heartbeat = Readonly<z.infer<typeof heartbeatSchema>>;

/** The groups that this heartbeat reports as running on its sender. It need not name them all. */
export function runsIn({ groups, news = [] }: Heartbeat): readonly LocalGroup[] {
  return [...groups, ...news.flatMap(({ local }) => local ?? [])];
}
