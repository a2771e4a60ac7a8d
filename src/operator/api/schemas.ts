/**
 * The answers of the operator interface. The types and the OpenAPI document both come from these schemas.
 *
 * The server does not check its answers at run time; tests do. A daemon loads this file only for `/v1/openapi.json`.
 */
import { z } from 'zod';
import {
  invitationFields,
  modeSchema,
  phaseTimingSchema,
  reasonSchema,
  rebootStepSchema,
  resourceFailureSchema,
  roleSchema,
} from '../../cluster/command.ts';
import { groupDefinitionSchema } from '../../cluster/definition.ts';
import * as state from '../../cluster/state.ts';
import { timeoutsSchema } from '../../cluster/timing.ts';
import {
  lapsesSchema,
  ownerWaitSchema,
  receiverReportSchema,
  waitTimeSchema,
} from '../../detector/heartbeat.ts';
import { PHASES } from '../../lib/phases.ts';
import { counter, epoch, fields, name, table } from '../../lib/schema.ts';
import { diskSchema, growthFields, outputFields, trialResultsSchema } from '../../mesh/question.ts';
import { LOG_PROBLEMS } from '../../raft/log-store.ts';
import { outage, outageReport, outageSummary } from './outage-schemas.ts';

const text = z.string();
const list = <T>(element: z.ZodType<T>): z.ZodType<readonly T[]> => z.array(element);
const millis = z.number().describe('milliseconds');
const linkState = z.enum(['alive', 'suspect', 'dead']);
const logProblem = z.enum(LOG_PROBLEMS).nullable().describe("a problem of this node's log disk");

const envelope = fields({
  clusterId: name,
  answeredBy: name,
  stale: z.boolean().describe('true: no majority answered in time, so the data may be out of date'),
  appliedIndex: counter,
  droppedBeforeMs: millis
    .optional()
    .describe('only for the history: it has dropped the entries before this time, since 1970'),
  omitted: counter
    .optional()
    .describe('only for the history: older entries that `limit` has left out'),
  data: z.unknown(),
});
export type Answer<T> = Omit<z.infer<typeof envelope>, 'data'> & { readonly data: T };

const refused = text.nullable().describe('the code with which this node refuses to connect');

const linkStatus = fields({
  interconnect: name,
  state: linkState,
  silentMs: millis.nullable().describe('since the last heartbeat; null: never heard'),
  refused,
  lostBytes: counter.optional().describe('packets of this size get lost, and small ones pass'),
  unheard: list(name).optional().describe('other living peers that the member does not hear here'),
});
export type LinkStatus = z.infer<typeof linkStatus>;

const memberStatus = fields({
  node: name,
  number: counter,
  peerId: text,
  addresses: table(text),
  mode: modeSchema,
  reboot: rebootStepSchema.optional().describe('how far a `holdfast reboot` has come'),
  role: roleSchema.describe('the role that operators requested'),
  raft: z
    .enum(['voter', 'joining', 'outgoing', 'learner', 'none'])
    .describe(
      'the actual role; `joining` votes only among the new voters, `outgoing` among the old',
    ),
  lag: counter
    .nullable()
    .describe('log entries that it lacks; known only to a leader that has reached it'),
  lapses: lapsesSchema
    .optional()
    .describe('how often its lease has lapsed since its daemon started, and the last lapse'),
  clash: text.optional().describe('which other member has its name at the storage'),
  exposed: text
    .optional()
    .describe('a path through which a user other than root can change its configuration or data'),
  receivers: receiverReportSchema
    .optional()
    .describe('of its notifications; missing: none is known to fail'),
  leftovers: list(fields({ group: name, resource: name }))
    .optional()
    .describe('optional resources that could not be stopped there, and may still run'),
  waits: text.describe('on the leader: why it does not have its requested role yet, or empty'),
  self: z.boolean(),
  leader: z.boolean(),
  state: linkState,
  refused,
  version: text.nullable().describe('at its last connection; null: it has not connected'),
  links: list(linkStatus),
});
export type MemberStatus = z.infer<typeof memberStatus>;

const resources = list(
  fields({
    resource: name,
    type: name,
    unit: text.optional().describe('of the type `systemd`'),
    address: text.optional().describe('of a floating address, without the prefix length'),
    critical: z.literal(false).optional().describe('its failure never moves or stops the group'),
    isRoute: z.literal(true).optional().describe('it leads a routed address to the owner'),
    state: text,
    code: text.nullable(),
    detail: text.optional().describe('the progress of a start, or advice'),
  }),
);

const missing = text.optional().describe('the user or program that the node lacks');
const hadServed = z.boolean().optional().describe('missing: the history no longer shows it');

const failoverEstimate = fields({
  totalMs: millis,
  waitMs: millis.describe('until the old owner counts as dead and silent'),
  takeoverMs: millis.nullable().describe('as the last move or failover took; null: none is known'),
  recoveryMs: millis.describe('for the log that its databases, or their standbys, would replay'),
});
export type FailoverEstimate = z.infer<typeof failoverEstimate>;

const isReplicated = z.literal(true).optional().describe('the legs are directories of a database');

const mirrorStatus = fields({
  resource: name,
  isReplicated,
  state: z
    .enum(['redundant', 'pairing', 'copying', 'degraded', 'no-current-leg', 'not-created'])
    .describe(
      'one leg is current in `pairing` (a copy is about to begin), `copying` and `degraded` (see `problem`)',
    ),
  legs: list(
    fields({
      node: name,
      state: z
        .enum(['current', 'stale', 'incomplete'])
        .describe(
          '`stale`: it has older data; `incomplete`: it is new, or a copy to it has not ended',
        ),
      isNodeAlive: z.boolean(),
      role: z
        .enum(['primary', 'standby'])
        .optional()
        .describe('of its database server; a standby can take over only if its leg is current'),
    }),
  ),
  lagBytes: counter.optional().describe('the WAL that the standby has not replayed yet'),
  isLagging: z
    .literal(true)
    .optional()
    .describe('the standby would need longer than `recovery-time` to replay that WAL'),
  copy: fields({
    doneBytes: counter,
    totalBytes: counter,
    leftMs: millis.nullable().describe('an estimate; null: too early to tell'),
  }).optional(),
  problem: fields({ node: name, code: text, detail: text })
    .optional()
    .describe(
      'why no copy runs, or why the last one has failed; with `redundant`, why the link is still in clear text, ' +
        'or why a standby gets no updates of the settings',
    ),
  link: fields({
    interconnect: name,
    preferred: name.optional(),
    isEncrypted: z.boolean().optional(),
  })
    .optional()
    .describe(
      'the interconnect that carries the data now, and the one that the definition prefers',
    ),
});
export type MirrorStatus = z.infer<typeof mirrorStatus>;

const newPrograms = list(name)
  .optional()
  .describe('no rollback takes these resources back, because their programs may convert the data');

const groupStatus = fields({
  group: name,
  mode: modeSchema,
  phase: state.groupPhaseSchema,
  owner: name.nullable(),
  epoch,
  previousOwner: name.nullable(),
  reason: z.enum([...reasonSchema.options, 'retry']).describe('`retry`: a first start has failed'),
  served: z.boolean().describe('the owner is alive, and reports that it answers clients'),
  servedEpoch: epoch.optional().describe('the newest epoch that has answered clients; 0: none'),
  isPlanned: z
    .boolean()
    .optional()
    .describe(
      'it is down because of a command or a planned move; missing: it is served, or that is unknown',
    ),
  servedSince: fields({
    atMs: millis.describe('in milliseconds since 1970'),
    isExact: z.boolean().describe('false: the history has forgotten the start, which was earlier'),
  })
    .optional()
    .describe('when the owner began to serve it in this epoch'),
  why: text.describe('why it is not served, or why it cannot move; or empty'),
  resources: resources.describe('as the owner reports them; `unknown` while it is not heard'),
  local: fields({
    state: text,
    epoch,
    leaseRemainingMs: millis.nullable(),
    resources,
  }).describe('what this node does for the group'),
  failures: list(fields({ epoch, node: name, code: name, detail: text, hadServed })),
  repairs: state.repairsSchema
    .optional()
    .describe('two or more have followed each other within an hour: how many, and the last one'),
  preflight: list(
    fields({ node: name, eligible: z.boolean(), code: text.nullable(), detail: missing }),
  ),
  candidates: list(
    fields({
      node: name,
      code: text.nullable(),
      why: text,
      displaces: list(name).optional().describe('the read replicas that must stop there first'),
    }),
  ).describe(
    'the members but the owner, as the planner ranks them; `code` says why one cannot take the group',
  ),
  locationPreference: state.locationPreferenceSchema.nullish().describe('set by a move'),
  disarmed: state.disarmedSchema.optional().describe('set by `holdfast cluster disarm`'),
  extension: state.extensionSchema.optional().describe('a long lease, which rules out a failover'),
  stalled: z
    .enum(['storage', 'gateway', 'link', 'network'])
    .optional()
    .describe('what its owner waits for'),
  mayBeUnreachable: z
    .boolean()
    .optional()
    .describe(
      "its owner has lost the other nodes on the clients' network, and the fault may be theirs",
    ),
  flooded: z
    .array(name)
    .readonly()
    .optional()
    .describe("the nodes on which a flood of frames defeats the check of the clients' network"),
  wait: waitTimeSchema
    .omit({ group: true })
    .optional()
    .describe(
      'how long the leader has waited, and the time until its next step; null: no deadline',
    ),
  ownerWait: ownerWaitSchema
    .omit({ group: true, epoch: true })
    .optional()
    .describe("the same for its owner; without `action`, it waits for the previous owner's lease"),
  failoverEstimate: failoverEstimate
    .optional()
    .describe('the outage if its owner lost its power now; only for a group with a database'),
  unservedMs: millis
    .nullable()
    .optional()
    .describe(
      'while it is not served, or stalled: the time since this node last knew it to be served; null: unknown',
    ),
  unsafeRestart: text.optional().describe('why it would not start again, and so does not move'),
  bareTimeout: text.optional().describe('a timeout that was probably written without its unit'),
  pending: z.boolean().optional().describe('a new definition waits until the group has stopped'),
  edit: fields({ failure: resourceFailureSchema.nullable(), newPrograms })
    .optional()
    .describe('its owner is changing it in place; it retries a `failure` that no rollback can end'),
  failedEdit: state.failedEditSchema
    .optional()
    .describe(
      'its last edit has failed; without a `failure`, the group has lost its owner during it',
    ),
  orders: table(state.resourceOrderSchema)
    .optional()
    .describe('by resource: the last restart or reload that was asked for in this epoch'),
  pinned: z.boolean().optional().describe('`only` or `never` allows no node but the owner'),
  volumes: list(name).optional().describe('the volumes that it uses'),
  mirrors: list(mirrorStatus).optional().describe('missing: it has none'),
  upTo: fields({ resource: name, isUp: z.boolean() })
    .optional()
    .describe('in maintenance, only this resource and what it needs shall run'),
  unmanaged: list(name).optional().describe('the resources in maintenance'),
});
export type GroupStatus = z.infer<typeof groupStatus>;

const mountStatus = fields({
  node: name,
  state: z
    .enum(['unmounted', 'joining', 'mounted', 'leaving', 'expelled'])
    .describe('`expelled`: the node lives, and cannot mount again before its old mount is gone'),
  epoch: epoch.nullable().describe('of its membership'),
  wanted: z.boolean().describe('false: an operator keeps the volume off this node'),
  code: text.nullable().describe('what keeps it out, or why its mount is degraded'),
  why: text,
});
export type MountStatus = z.infer<typeof mountStatus>;

const volumeStatus = fields({
  volume: name,
  directory: text,
  interconnect: name.describe('carries the locks'),
  onExpulsion: z.enum(['wait', 'reset']),
  mode: modeSchema,
  phase: z.enum(['unmounted', 'stopping', 'recovering', 'running']),
  generation: counter,
  retries: counter.describe('how often the current recovery was restarted'),
  served: z.boolean().describe('it is mounted, and no writer waits for a lost member'),
  why: text.describe('why it is not served, or what its generation waits for; or empty'),
  nodes: list(mountStatus),
});
export type VolumeStatus = z.infer<typeof volumeStatus>;

const alert = fields({
  level: z.enum(['warning', 'critical']),
  kind: z.enum(['cluster', 'node', 'link', 'group', 'volume']),
  name: name.describe(
    'of the node, the interconnect, the group or the volume; empty for the cluster',
  ),
  text,
  outlook: text.optional().describe('what happens next; unlike `text`, it may count down'),
  command: text.describe('what to type next'),
  isPlanned: z
    .boolean()
    .optional()
    .describe('the group moves or starts as planned, or its mirror is catching up'),
  isLocal: z.boolean().optional().describe('the other nodes do not see this danger'),
});
export type Alert = z.infer<typeof alert>;

const verdict = fields({
  level: z.enum(['ok', 'warning', 'critical']),
  served: text.describe('whether all groups and volumes are served'),
  line: text.describe('`served` and the first warning'),
  dangers: list(alert).describe('the critical ones come first'),
});
export type Verdict = z.infer<typeof verdict>;

const witnessProblem = fields({ code: text, detail: text }).nullable();

const witnessStatus = fields({
  address: text,
  votes: z.boolean().describe('it votes while exactly two servers vote'),
  problem: witnessProblem.describe('of this node, or else of the other server'),
  countedBy: name.nullable().describe('the leader that relies on it, in place of the other server'),
});
export type WitnessStatus = z.infer<typeof witnessStatus>;

const clusterStatus = fields({
  verdict,
  node: name,
  version: text,
  incarnation: counter,
  quorate: z.boolean(),
  why: text.describe('why nothing is served, or empty'),
  leader: name.nullable(),
  role: text,
  term: counter,
  commitIndex: counter,
  logStalled: z.boolean().describe('a write to the log hangs, so this node cannot lead'),
  logProblem: logProblem.optional(),
  listenProblems: list(fields({ interconnect: text, code: text }))
    .optional()
    .describe('the interconnects on which this node cannot listen'),
  timeouts: timeoutsSchema.optional(),
  noPulse: list(name).optional().describe('the living peers for which this node has no pulse'),
  mode: modeSchema,
  members: list(memberStatus),
  witness: witnessStatus.optional(),
  groups: list(groupStatus),
  volumes: list(volumeStatus).optional().describe('missing: the cluster has none'),
  refused: list(fields({ key: text, code: text, detail: text }))
    .optional()
    .describe('on the leader: parts of the configuration file that the cluster refused'),
});
export type ClusterStatus = z.infer<typeof clusterStatus>;

const overrun = fields({ phase: z.enum([...PHASES, 'total']), tookMs: millis, budgetMs: millis });
const timeline = fields({
  group: name.describe('or the volume'),
  generation: counter
    .optional()
    .describe(
      'only for the recovery of a volume: `from` was expelled, `to` decided it, and `epoch` is 0',
    ),
  epoch,
  from: name.nullable(),
  to: name,
  reason: reasonSchema,
  evidence: text,
  timings: list(phaseTimingSchema).describe(
    'of the last takeover; compare `startedMs` only among the timings of one node',
  ),
  totalMs: millis.describe('of these timings; `outage` has the whole length'),
  phasesMs: z.partialRecord(z.enum(PHASES), millis),
  outage: outage.optional().describe('missing for a volume'),
  overruns: list(overrun).optional().describe("phases that exceeded the group's current budgets"),
});
export type Timeline = z.infer<typeof timeline>;

const historyLine = fields({
  ...state.historyEntryFields,
  outage: outageSummary
    .optional()
    .describe('the outage that this entry has ended; in an event, also the one that goes on'),
});
export type HistoryLine = z.infer<typeof historyLine>;

const latencyStatus = fields({
  node: name,
  interconnect: name,
  roundTripMs: millis.nullable().describe('of a TCP connect; null: no answer within a second'),
});
export type LatencyStatus = z.infer<typeof latencyStatus>;

const sentence = fields({
  text,
  index: counter.nullable().describe('the log entry that proves it; null: a current observation'),
  atMs: millis.optional().describe('when that entry was committed, in milliseconds since 1970'),
});
export type Sentence = z.infer<typeof sentence>;

const explanation = fields({
  kind: z.enum(['group', 'volume', 'node', 'cluster']),
  name,
  answer: list(text).describe('at most three lines'),
  remedies: list(text).describe('what to do about each current problem'),
  sentences: list(sentence).describe('the evidence, oldest first'),
});
export type Explanation = z.infer<typeof explanation>;

const nodeDisks = fields({
  node: name,
  disks: list(diskSchema),
  problem: text.nullable().describe('a code: why the disks of this node are unknown'),
});
export type NodeDisks = z.infer<typeof nodeDisks>;

const encryptionTrial = fields({
  node: name,
  interconnect: name,
  problem: fields({ code: text, detail: text }).nullable().describe('null: encrypted packets pass'),
});
export type EncryptionTrial = z.infer<typeof encryptionTrial>;

const notificationTrial = fields({
  node: name,
  receivers: trialResultsSchema,
  problem: text.nullable().describe('why the node has not answered'),
});
export type NotificationTrial = z.infer<typeof notificationTrial>;

const outputPiece = fields(outputFields);
export type OutputPiece = z.infer<typeof outputPiece>;

const growAnswer = fields({
  node: name,
  ...growthFields,
  notRescanned: list(name).describe(
    'in the first answer: the standbys that have not read the new size',
  ),
});
export type GrowAnswer = z.infer<typeof growAnswer>;

const mirrorAnswerFields = {
  resource: name,
  source: name.describe('the node whose leg is copied to the other one'),
  dataBytes: counter.describe('the size of the device that the group uses; 0 for `replicated`'),
};
const legs = table(text).describe('the disk or the directory of each node');

const mirrorAnswer = fields({ ...mirrorAnswerFields, legs, isReplicated });
export type MirrorAnswer = z.infer<typeof mirrorAnswer>;

const trustAnswer = fields({
  ...mirrorAnswerFields,
  legs,
  isReplicated,
  was: z
    .enum(['current', 'stale', 'incomplete', 'rolled-back', 'unknown'])
    .describe('the trusted leg, until now'),
  isOtherLegFound: z.boolean(),
});
export type TrustAnswer = z.infer<typeof trustAnswer>;

const mirrorGrowth = fields({
  resource: name,
  fromBytes: counter,
  toBytes: counter.describe('the size of the device after the next start of the group'),
  obstacle: text.nullable().describe('why it keeps its size, although its disks may be larger'),
});
export type MirrorGrowth = z.infer<typeof mirrorGrowth>;

const deletedMirror = fields({
  resource: name,
  current: z.array(name).describe('the nodes whose legs were current'),
});
export type DeletedMirror = z.infer<typeof deletedMirror>;

const mirrorComparison = fields({
  ...mirrorAnswerFields,
  isDone: z.boolean(),
  doneBytes: counter,
  regionBytes: counter,
  differingRegions: counter,
  firstDifference: counter.nullable().describe('the offset of the first region that differs'),
});
export type MirrorComparison = z.infer<typeof mirrorComparison>;

const moveAnswer = fields({ group: name, from: name.nullable(), to: name.nullable() });
export type MoveAnswer = z.infer<typeof moveAnswer>;

const restartAnswer = fields({
  epoch: epoch.describe('the restart is complete when the group is served in a later epoch'),
});

const confirmOffAnswer = fields({
  leases: list(name).describe('the nodes whose extended lease has ended'),
  groups: list(name).describe('the groups that no longer wait for a power fence'),
});

const orderAnswer = fields({
  epoch,
  id: counter.describe("the order is complete when the group's `orders` show it as done"),
});
export type OrderAnswer = z.infer<typeof orderAnswer>;

const roleAnswer = fields({ node: name, from: roleSchema, to: roleSchema });

const token = text.describe('a secret that lets one node join; the cluster does not store it');
const inviteAnswer = fields({ ...invitationFields, usedBy: name.nullable(), token });
export type InviteAnswer = z.infer<typeof inviteAnswer>;
export type InvitationStatus = state.Invitation;

const change = fields({
  subject: z.enum(['group', 'volume', 'node', 'interconnect', 'cluster']),
  name,
  what: z.enum(['create', 'change', 'delete']),
  words: list(text),
  definitions: fields({ before: groupDefinitionSchema, after: groupDefinitionSchema }).optional(),
  interrupts: z.boolean().describe('the cluster must stop the group, or a critical resource'),
  edit: fields({ starts: list(name), stops: list(name), restarts: list(name) })
    .optional()
    .describe('what the owner does to the running group; missing: it is no change in place'),
  isForGood: z.boolean().optional().describe('that edit is not rolled back if it fails'),
  newPrograms,
});
const applyAnswer = fields({
  changes: list(change),
  done: z.boolean(),
  revisions: table(text.nullable())
    .optional()
    .describe('only after a dry run; pass them on, so that exactly these changes are made'),
});
export type ApplyAnswer = z.infer<typeof applyAnswer>;

const written = list(z.looseObject({ name, revision: text }));
const definitions = fields({
  volumes: written.optional().describe('each is a WrittenVolume'),
  groups: written.describe('each is a WrittenGroup'),
  revisions: table(text).optional().describe('of all of them, for `prune`; missing after a `name`'),
});

const nodes = list(name);
const atMs = millis.optional().describe('when it happened, in milliseconds since 1970');
const clusterEvent = z.union([
  fields({ kind: z.literal('log-problem'), atMs, problem: logProblem }),
  fields({ kind: z.literal('witness'), atMs, problem: witnessProblem }),
  fields({ kind: z.literal('history'), entry: historyLine }),
  fields({ kind: z.literal('leader'), atMs, leader: name.nullable(), term: counter }),
  // `outgoing` is empty unless the voters are changing.
  fields({
    kind: z.literal('configuration'),
    atMs,
    voters: nodes,
    outgoing: nodes,
    learners: nodes,
  }),
  fields({ kind: z.literal('link'), atMs, node: name, interconnect: name, state: linkState }),
  fields({ kind: z.literal('local'), atMs, group: name, epoch, state: text, detail: text }),
]);
export type ClusterEvent = z.infer<typeof clusterEvent>;
/** `lost` counts the events that a client missed. It is null if the history no longer has them. */
export type WatchedEvent = ClusterEvent | { readonly kind: 'lost'; readonly lost: number | null };

const rfc9457 = { type: text, title: text, status: counter, detail: text };
const problem = { code: text, cause: text, remedy: text, context: table(z.unknown()) };

/** The keys are the names in the OpenAPI document. */
export const SCHEMAS = {
  Answer: envelope,
  Problem: z.object(rfc9457).partial().extend(problem),
  ClusterStatus: clusterStatus,
  StatusDigest: text.describe('compare it only with another one from the same node'),
  MemberStatus: memberStatus,
  GroupStatus: groupStatus,
  VolumeStatus: volumeStatus,
  Timeline: timeline,
  HistoryEntry: historyLine,
  OutageReport: outageReport,
  LatencyStatus: latencyStatus,
  Explanation: explanation,
  NodeDisks: nodeDisks,
  EncryptionTrial: encryptionTrial,
  NotificationTrial: notificationTrial,
  OutputPiece: outputPiece,
  GrowAnswer: growAnswer,
  MirrorAnswer: mirrorAnswer,
  TrustAnswer: trustAnswer,
  MirrorGrowth: mirrorGrowth,
  DeletedMirror: deletedMirror,
  MirrorComparison: mirrorComparison,
  MoveAnswer: moveAnswer,
  RestartAnswer: restartAnswer,
  ConfirmOffAnswer: confirmOffAnswer,
  OrderAnswer: orderAnswer,
  RoleAnswer: roleAnswer,
  InvitationStatus: state.invitationSchema,
  InviteAnswer: inviteAnswer,
  ApplyAnswer: applyAnswer,
  Definitions: definitions,
  ClusterSnapshot: z
    .looseObject({})
    .describe("the committed state and this node's view; not a stable form"),
  Nothing: z.null(),
  ClusterEvent: clusterEvent,
};
export type SchemaName = keyof typeof SCHEMAS;
