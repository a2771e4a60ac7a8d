/**
 * The table of all operations of the API. The server's routes, the port `Daemon`, the client and the OpenAPI document
 * all come from it.
 *
 * It refers to each schema by name, and loads none. Every command loads this file, and zod would slow its start.
 */
import { LIMITS, type Limit } from '../../lib/limits.ts';
import type { RequestName } from './requests.ts';
import type { SchemaName } from './schemas.ts';

type Method = 'GET' | 'POST';

type Declaration = {
  /** The path has at most one placeholder. A read-only user may send each GET, and no POST. */
  readonly route: `${Method} /v1/${string}`;
  readonly summary: string;
  /** The schema of the query of a GET, or of the body of a POST. A POST without one ignores its body. */
  readonly input?: RequestName;
  readonly bodyLimit?: Limit;
  /** The schema of the answer's `data`. */
  readonly data: SchemaName | `${SchemaName}[]`;
};

export const OPERATIONS = {
  status: {
    route: 'GET /v1/status',
    summary: 'Quorum, leader, members, groups and volumes',
    input: 'Current',
    data: 'ClusterStatus',
  },
  statusDigest: {
    route: 'GET /v1/status/digest',
    summary: 'A short text that changes with the status and the history, but not as time passes',
    data: 'StatusDigest',
  },
  members: {
    route: 'GET /v1/members',
    summary: 'The members and their interconnects, as this node sees them',
    input: 'Current',
    data: 'MemberStatus[]',
  },
  groups: {
    route: 'GET /v1/groups',
    summary: 'The failover groups: owner, epoch, phase, and the reason if one is not served',
    input: 'Current',
    data: 'GroupStatus[]',
  },
  volumes: {
    route: 'GET /v1/volumes',
    summary: 'The volumes: generation, members, and what keeps the other nodes out',
    input: 'Current',
    data: 'VolumeStatus[]',
  },
  timelines: {
    route: 'GET /v1/timeline',
    summary:
      'The failovers and restarts of groups, and the recoveries of volumes, with the duration of each phase',
    input: 'Timelines',
    data: 'Timeline[]',
  },
  history: {
    route: 'GET /v1/history',
    summary: 'The newest entries of the replicated history',
    input: 'History',
    data: 'HistoryEntry[]',
  },
  outages: {
    route: 'GET /v1/outages',
    summary: 'The outages of each group in a time, and its availability',
    input: 'Outages',
    data: 'OutageReport[]',
  },
  startGroup: {
    route: 'POST /v1/groups/{group}/start',
    summary: 'Starts a stopped or failed group',
    data: 'Nothing',
  },
  stopGroup: {
    route: 'POST /v1/groups/{group}/stop',
    summary: 'Stops a group gracefully, and keeps it stopped',
    data: 'Nothing',
  },
  restartGroup: {
    route: 'POST /v1/groups/{group}/restart',
    summary: 'Restarts a group gracefully, on the same node if possible',
    data: 'RestartAnswer',
  },
  deleteGroup: {
    route: 'POST /v1/groups/{group}/delete',
    summary: 'Stops a group and deletes its definition. The data on its disks are not touched',
    input: 'Delete',
    data: 'Nothing',
  },
  orderResource: {
    route: 'POST /v1/groups/{group}/orders',
    summary: 'Restarts or reloads one resource, while the rest of the group runs on',
    input: 'ResourceOrder',
    data: 'OrderAnswer',
  },
  move: {
    route: 'POST /v1/groups/{group}/move',
    summary: 'Stops a group cleanly and starts it on another node',
    input: 'Move',
    data: 'MoveAnswer',
  },
  latency: {
    route: 'GET /v1/latency',
    summary: 'Measures the round trip to each member over each interconnect',
    data: 'LatencyStatus[]',
  },
  whyGroup: {
    route: 'GET /v1/groups/{group}/why',
    summary: 'Explains where a group runs, from the committed history',
    data: 'Explanation',
  },
  whyVolume: {
    route: 'GET /v1/volumes/{volume}/why',
    summary: 'Explains which nodes have mounted a volume, from the committed history',
    data: 'Explanation',
  },
  whyNode: {
    route: 'GET /v1/members/{node}/why',
    summary: 'Explains the state of a node, from the committed history',
    data: 'Explanation',
  },
  whyTimeouts: {
    route: 'GET /v1/timeouts/why',
    summary: 'Explains the timeouts of the cluster',
    data: 'Explanation',
  },
  invitations: {
    route: 'GET /v1/invitations',
    summary: 'The invitations that have not expired, open or used',
    data: 'InvitationStatus[]',
  },
  invite: {
    route: 'POST /v1/invitations',
    summary: 'Makes an invitation. Only this answer contains its token',
    input: 'Invite',
    data: 'InviteAnswer',
  },
  revokeInvitation: {
    route: 'POST /v1/invitations/{peer}/revoke',
    summary: 'Revokes an invitation',
    data: 'Nothing',
  },
  setRole: {
    route: 'POST /v1/members/{node}/role',
    summary: 'Makes a member a voter or a learner, or removes it from the cluster',
    input: 'Role',
    data: 'RoleAnswer',
  },
  setWitness: {
    route: 'POST /v1/witness',
    summary: 'Sets or removes the witness',
    input: 'Witness',
    data: 'Nothing',
  },
  setMode: {
    route: 'POST /v1/mode',
    summary: 'Sets the mode of a node, a group, a resource, a volume or the cluster',
    input: 'Mode',
    data: 'Nothing',
  },
  snapshot: {
    route: 'GET /v1/plan/snapshot',
    summary: 'The input from which `holdfast cluster plan` computes what would happen',
    data: 'ClusterSnapshot',
  },
  show: {
    route: 'POST /v1/show',
    summary: 'Returns definitions with their revisions, in the form that `apply` takes',
    input: 'Show',
    data: 'Definitions',
  },
  apply: {
    route: 'POST /v1/apply',
    summary:
      'Changes groups, volumes, timeouts, interconnects and addresses. It stops no group without `yes`',
    input: 'Apply',
    bodyLimit: LIMITS.applyBytes,
    data: 'ApplyAnswer',
  },
  rollback: {
    route: 'POST /v1/groups/{group}/rollback',
    summary: 'Restores an earlier definition of a group',
    input: 'Rollback',
    data: 'ApplyAnswer',
  },
  unmove: {
    route: 'POST /v1/groups/{group}/unmove',
    summary: 'Clears the location preference that a move has set',
    data: 'Nothing',
  },
  disarm: {
    route: 'POST /v1/disarm',
    summary: 'Lets groups run on without a majority, and without failover, for a time',
    input: 'Disarm',
    data: 'Nothing',
  },
  arm: {
    route: 'POST /v1/arm',
    summary: 'Ends a disarm early',
    input: 'Arm',
    data: 'Nothing',
  },
  confirmOff: {
    route: 'POST /v1/confirm-off',
    summary: 'Confirms that machines are powered off, so that their groups may fail over',
    input: 'ConfirmOff',
    data: 'ConfirmOffAnswer',
  },
  reboot: {
    route: 'POST /v1/members/{node}/reboot',
    summary: 'Queues a reboot: the node hands its groups over, reboots and comes back',
    data: 'Nothing',
  },
  cancelReboot: {
    route: 'POST /v1/members/{node}/cancel-reboot',
    summary: 'Cancels a reboot, and gives the node its former mode',
    data: 'Nothing',
  },
  cleanupGroup: {
    route: 'POST /v1/groups/{group}/cleanup',
    summary: 'Forgets the failures and repairs of a group, so that each node may try it again',
    data: 'Nothing',
  },
  acceptLateWrites: {
    route: 'POST /v1/groups/{group}/accept-late-writes',
    summary: 'Vouches that the writes of all earlier owners have ended, and forgets the failures',
    data: 'Nothing',
  },
  acceptData: {
    route: 'POST /v1/groups/{group}/accept-data',
    summary: 'Lets a service adopt the data that its next start finds, and forgets the failures',
    input: 'AcceptData',
    data: 'Nothing',
  },
  cleanupNode: {
    route: 'POST /v1/members/{node}/cleanup',
    summary: 'Forgets how often a node has died, which ends its quarantine',
    data: 'Nothing',
  },
  inherit: {
    route: 'POST /v1/members/{node}/inherit',
    summary: 'Vouches that no removed machine uses the initiator names of this node any more',
    data: 'Nothing',
  },
  disks: {
    route: 'GET /v1/disks',
    summary: 'Asks each member for its SCSI and NVMe disks',
    data: 'NodeDisks[]',
  },
  tryEncryption: {
    route: 'POST /v1/encryption-trial',
    summary:
      'Tries whether encrypted packets pass to each node that shares a mirror or a volume with this one',
    data: 'EncryptionTrial[]',
  },
  tryNotifications: {
    route: 'POST /v1/notification-trial',
    summary: 'Has every member send a trial alert to each of its receivers',
    data: 'NotificationTrial[]',
  },
  // A program may print a password. Only admins may POST.
  output: {
    route: 'POST /v1/groups/{group}/output',
    summary: "Reads a piece of a resource's output on any node",
    input: 'Output',
    data: 'OutputPiece',
  },
  grow: {
    route: 'POST /v1/groups/{group}/grow',
    summary: 'Grows the layers and file systems of a running group into its enlarged disks',
    input: 'Grow',
    data: 'GrowAnswer',
  },
  createMirror: {
    route: 'POST /v1/groups/{group}/mirror/create',
    summary: 'Labels the empty disks of a mirror. It does not format them',
    input: 'CreateMirror',
    data: 'MirrorAnswer',
  },
  replaceLeg: {
    route: 'POST /v1/groups/{group}/mirror/replace',
    summary: 'Makes an empty disk the new leg of a node, while the group runs',
    input: 'ReplaceLeg',
    data: 'MirrorAnswer',
  },
  trustLeg: {
    route: 'POST /v1/groups/{group}/mirror/trust',
    summary: 'Declares a leg current, and gives up the writes that only the other leg has',
    input: 'TrustLeg',
    data: 'TrustAnswer',
  },
  growMirror: {
    route: 'POST /v1/groups/{group}/mirror/grow',
    summary: 'Lets a mirror use its enlarged disks from the next start of its group on',
    input: 'GrowMirror',
    data: 'MirrorGrowth',
  },
  deleteMirror: {
    route: 'POST /v1/groups/{group}/mirror/delete',
    summary: 'Forgets the mirror of a stopped group, and leaves its disks as they are',
    input: 'DeleteMirror',
    data: 'DeletedMirror',
  },
  verifyMirror: {
    route: 'POST /v1/groups/{group}/mirror/verify',
    summary: 'Compares the legs of a running mirror',
    input: 'VerifyMirror',
    data: 'MirrorComparison',
  },
} as const satisfies Readonly<Record<string, Declaration>>;

export type OperationName = keyof typeof OPERATIONS;

/** These answer a GET too. They are no operations, because their answers have no envelope. */
export const PLAIN_PATHS = {
  events: '/v1/events',
  metrics: '/metrics',
  openApi: '/v1/openapi.json',
} as const;

export type Route = Omit<Declaration, 'route'> & {
  readonly name: OperationName;
  readonly method: Method;
  readonly path: string;
  /** The field of the request that stands in the path, such as `group`. */
  readonly placeholder: string | null;
};

/** The declaration of an operation, with its route taken apart. */
export function routeOf(name: OperationName): Route {
  const { route, ...declaration } = OPERATIONS[name];
  const [method, path] = route.split(' ') as [Method, string];
  return { ...declaration, name, method, path, placeholder: /\{(\w+)\}/.exec(path)?.[1] ?? null };
}
