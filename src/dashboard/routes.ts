/**
 * Lists all that a browser may ask or order. No request reaches the daemon as it came: a route checks the role,
 * makes its own request, and removes the groups that the user may not see.
 *
 * A new route of the daemon stays closed until it is added here. Invitations and membership stay closed on purpose.
 */

import { createHmac, randomBytes } from 'node:crypto';
import { Document } from 'yaml';
import { z } from 'zod';
import { revisionSchema } from '../cluster/definition.ts';
import { editText } from '../cluster/edit.ts';
import { groupOf, lookup } from '../cluster/queries.ts';
import { HISTORY_LIMIT } from '../cluster/state.ts';
import { faultsToError } from '../config/fault.ts';
import { checkGroupsFile } from '../config/groups-file.ts';
import { shown } from '../config/shown.ts';
import { changedValues } from '../config/written.ts';
import { yamlText } from '../config/yaml-text.ts';
import { cleanText } from '../lib/clean-text.ts';
import { HoldfastError, hasCode } from '../lib/error.ts';
import { narrowed } from '../operator/api/alerts.ts';
import type { Answer, ClusterEvent, ClusterStatus } from '../operator/api/operator.ts';
import { REQUESTS } from '../operator/api/requests.ts';
import { digestOf } from '../operator/api/status-digest.ts';
import { whyGroup, whyNode } from '../operator/explain/why.ts';
import { whyVolume } from '../operator/explain/why-volume.ts';
import { badRequest, checked } from '../operator/server/http.ts';
import { ALL, may, type Role, type User } from './page/roles.ts';
import type { Author, SharedDaemon } from './shared-daemon.ts';

type Asked = Readonly<{
  daemon: SharedDaemon;
  user: User;
  author: Author;
  /** The group or the node in the path. */
  name: string;
  body: unknown;
}>;

/** `role` is needed for the group in the path. With null, `run` itself filters or checks. */
type Route = readonly [role: Role | null, run: (asked: Asked) => Promise<unknown>];

const ROUTES: Readonly<Record<string, Route>> = {
  'GET /v1/status': [null, statusWithDigest],
  'GET /v1/status/digest': [null, statusDigest],
  'GET /v1/history': [null, history],
  'GET /v1/timeline': [null, timelines],
  'GET /v1/latency': [null, ({ daemon }) => daemon.get('latency', {})],
  'GET /v1/members/NAME/why': [null, (asked) => why(asked, whyNode)],
  'GET /v1/groups/NAME/why': ['look', (asked) => why(asked, whyGroup)],
  'GET /v1/volumes/NAME/why': ['look', (asked) => why(asked, whyVolume)],
  // A program may print a password, so `look` is not enough.
  'GET /v1/groups/NAME/output': ['move', output],
  'POST /v1/groups/NAME/move': ['move', move],
  'POST /v1/groups/NAME/cleanup': ['move', forward('cleanupGroup')],
  'POST /v1/groups/NAME/start': ['move', forward('startGroup')],
  'POST /v1/groups/NAME/stop': ['move', forward('stopGroup')],
  'POST /v1/groups/NAME/restart': ['move', forward('restartGroup')],
  'POST /v1/groups/NAME/delete': ['define', forward('deleteGroup')],
  'POST /v1/groups/NAME/orders': ['move', orderResource],
  'POST /v1/mode': [null, setMode],
  'GET /v1/groups/NAME/definition': ['define', definition],
  'POST /v1/groups/NAME/definition': ['define', define],
};

const NAME = /(?<=^\/v1\/(?:groups|volumes|members)\/)\w[\w.-]{0,63}(?=\/)/;
const DIGEST_KEY = randomBytes(32);

/** @throws {HoldfastError} UNKNOWN_ROUTE, ROLE_MISSING, BAD_REQUEST, or the daemon's refusal */
export function answer(method: string, path: string, asked: Omit<Asked, 'name'>) {
  const [role, run] = ROUTES[`${method} ${path.replace(NAME, 'NAME')}`] ?? [];
  if (run === undefined) throw new HoldfastError('UNKNOWN_ROUTE', { method, path });
  const name = NAME.exec(path)?.[0] ?? '';
  if (role) demand(asked.user, role, name);
  return run({ ...asked, name });
}

export function maySee(user: User, event: ClusterEvent): boolean {
  if (event.kind === 'history') return isVisible(user, event.entry);
  if (event.kind === 'local') return isVisible(user, event);
  return ['leader', 'configuration', 'link', 'log-problem', 'witness'].includes(event.kind);
}

/** Groups and volumes share one name space, so a role may name either. */
function isVisible(
  user: User,
  about: { readonly group?: string | null; readonly volume?: string | undefined },
): boolean {
  const name = about.group ?? about.volume;
  return name === undefined || may(user, 'look', name);
}

function demand(user: User, role: Role, group: string): void {
  if (!may(user, role, group)) throw new HoldfastError('ROLE_MISSING', { role, group });
}

/** It also changes with the user's roles. The key keeps a user from testing guesses about hidden groups. */
function digestFor(user: User, ofDaemon: string): string {
  return createHmac('sha256', DIGEST_KEY)
    .update(JSON.stringify([user, ofDaemon]))
    .digest('base64url');
}

async function statusDigest({ daemon, user }: Asked) {
  const answer = await daemon.get('statusDigest', {});
  return { ...answer, data: digestFor(user, answer.data) };
}

/** The digest comes from this very status. One from another request might be newer, and hide a change for good. */
async function statusWithDigest({ daemon, user }: Asked) {
  const whole = await daemon.status();
  return { ...visiblePart(whole, user), digest: digestFor(user, digestOf(whole)) };
}

async function status({ daemon, user }: Asked) {
  return visiblePart(await daemon.get('status', {}), user);
}

function visiblePart(whole: Answer<ClusterStatus>, user: User): Answer<ClusterStatus> {
  if (may(user, 'look', ALL)) return whole;
  const groups = whole.data.groups
    .filter((group) => isVisible(user, group))
    // The planner's explanation may name any group.
    .map((group) => ({
      ...group,
      candidates: group.candidates.map((candidate) => ({
        ...candidate,
        ...(candidate.displaces && { displaces: [] }),
        why: candidate.code ?? '',
      })),
    }));
  const volumes = whole.data.volumes?.filter((volume) => isVisible(user, volume));
  // `waits` and `refused` may name any group.
  const members = whole.data.members.map((member) => ({ ...member, waits: '' }));
  return { ...whole, data: narrowed(whole.data, { groups, volumes, members, refused: [] }) };
}

async function history({ daemon, user }: Asked) {
  const whole = await daemon.get('history', { limit: HISTORY_LIMIT });
  return { ...whole, data: whole.data.filter((entry) => isVisible(user, entry)) };
}

async function timelines({ daemon, user }: Asked) {
  const whole = await daemon.get('timelines', {});
  return { ...whole, data: whole.data.filter((entry) => isVisible(user, entry)) };
}

/** The daemon's own sentences about a node would name all groups. */
async function why(asked: Asked, explain: typeof whyGroup) {
  const [now, past] = await Promise.all([status(asked), history(asked)]);
  const data = explain(now.data, past.data, asked.name);
  if (data === null) throw new HoldfastError('UNKNOWN_SUBJECT', { name: asked.name });
  return { ...now, data };
}

/** The end of each resource's output on the owner, and on the previous one, which may say why the group has moved. */
async function output(asked: Asked) {
  const { daemon, name: group } = asked;
  const found = (await status(asked)).data.groups.find((candidate) => candidate.group === group);
  if (found === undefined) throw new HoldfastError('UNKNOWN_GROUP', { group });
  const tailsOn = async (node: string) => {
    const tails = [];
    // One after the other, because a node answers only a few questions at once.
    for (const { resource } of found.resources) {
      const { text } = (await daemon.get('output', { group, node, resource })).data;
      if (text !== '') tails.push({ resource, text: cleanText(text) });
    }
    return tails;
  };
  const unanswered = (error: unknown) => {
    if (hasCode(error, 'NODE_UNANSWERED') || hasCode(error, 'UNKNOWN_NODE')) return null;
    throw error;
  };
  const nodes = [...new Set([found.owner, found.previousOwner])].filter((node) => node !== null);
  const outputs = nodes.map(async (node) => ({
    node,
    tails: await tailsOn(node).catch(unanswered),
  }));
  return { data: await Promise.all(outputs) };
}

function move({ daemon, name, body, author }: Asked) {
  return daemon.post('move', { ...checked(REQUESTS.Move, body, 'body'), group: name }, author);
}

/** For a command that has no arguments but the group. */
function forward(operation: `${'cleanup' | 'start' | 'stop' | 'restart' | 'delete'}Group`) {
  return ({ daemon, name, author }: Asked) => daemon.post(operation, { group: name }, author);
}

function orderResource({ daemon, name, body, author }: Asked) {
  const order = checked(REQUESTS.ResourceOrder, body, 'body');
  return daemon.post('orderResource', { ...order, group: name }, author);
}

function setMode({ daemon, user, body, author }: Asked) {
  const order = checked(REQUESTS.Mode, body, 'body');
  // Maintenance switches monitoring and failover off.
  const role = order.mode === 'maintenance' ? 'define' : 'move';
  demand(user, role, 'group' in order.subject ? order.subject.group : ALL);
  return daemon.post('setMode', order, author);
}

async function definition({ daemon, name }: Asked) {
  const { state } = (await daemon.get('snapshot', {})).data;
  if (groupOf(state, name) === null) throw new HoldfastError('UNKNOWN_GROUP', { group: name });
  return { data: yamlText(new Document(shown(state, name), { aliasDuplicateObjects: false })) };
}

const defineBody = z.strictObject({
  text: z.string(),
  dryRun: z.boolean(),
  yes: z.boolean(),
  /** What the preview has compared the text with. It protects a text that has no revision of its own. */
  previewed: revisionSchema.nullable().optional(),
});

async function define(asked: Asked) {
  const { daemon, name, body, author } = asked;
  const { text, previewed, ...safety } = checked(defineBody, body, 'body');
  const nodes = (await status(asked)).data.members.map(({ node }) => node);
  const { wanted, faults } = checkGroupsFile(name, text, nodes);
  if (wanted === null) throw faultsToError(faults);
  const { groups, gone, capacities, revisions: written = {}, ...settings } = wanted;
  if (
    groups[0]?.group !== name ||
    Object.values(settings).some((setting) => setting !== undefined) ||
    groups.length + gone.length + Object.keys(capacities).length > 1
  ) {
    throw badRequest('body.text', `the group ${name} and nothing else`);
  }
  const seen = previewed === undefined ? (lookup(written, name) ?? undefined) : previewed;
  const request = { groups, ...safety, ...(seen !== undefined && { revisions: { [name]: seen } }) };
  const { changes, revisions } = (await daemon.post('apply', request, author)).data;
  const lines = changes.flatMap(({ words, definitions, edit, ...risk }) => {
    const values = definitions ? changedValues(definitions.before, definitions.after) : [];
    return [...(values.length > 0 ? values : words), ...(edit ? [editText(edit, risk)] : [])];
  });
  const interrupts = changes.some((change) => change.interrupts);
  return { data: { lines, interrupts, previewed: revisions?.[name] } };
}
