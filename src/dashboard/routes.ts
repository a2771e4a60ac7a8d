/**
 * Lists all that a browser may ask or order. No request reaches the daemon as it came: a route checks the role,
 * makes its own request, and removes the groups that the user may not see.
 *
 * A new route of the daemon stays closed until it is added here. Invitations and membership stay closed on purpose.
 */

import { createHmac, randomBytes } from 'node:crypto';
import { HISTORY_LIMIT } from '../cluster/state.ts';
import { cleanText } from '../lib/clean-text.ts';
import { HoldfastError, hasCode } from '../lib/error.ts';
import type { ClusterEvent } from '../operator/api/operator.ts';
import { digestOf } from '../operator/api/status-digest.ts';
import { OUTAGES_FOR_WHY, whyGroup, whyNode } from '../operator/explain/why.ts';
import { whyVolume } from '../operator/explain/why-volume.ts';
import { type Asked, demand, isVisible, status, visiblePart } from './asked.ts';
import { define, definition } from './definition-routes.ts';
import {
  cleanup,
  deleteGroup,
  move,
  orderResource,
  orderStates,
  restart,
  setMode,
  start,
  stop,
} from './order-routes.ts';
import { outagesOf, recentOutages, recoveries } from './outage-routes.ts';
import type { Role, User } from './page/roles.ts';

/** `role` is needed for the group in the path. With null, `run` itself filters or checks. */
type Route = readonly [role: Role | null, run: (asked: Asked) => Promise<unknown>];

const ROUTES: Readonly<Record<string, Route>> = {
  'GET /v1/status': [null, statusWithDigest],
  'GET /v1/status/digest': [null, statusDigest],
  'GET /v1/history': [null, history],
  'GET /v1/latency': [null, ({ daemon }) => daemon.get('latency', {})],
  'GET /v1/members/NAME/why': [null, (asked) => why(asked, whyNode)],
  'GET /v1/groups/NAME/why': ['look', explainGroup],
  'GET /v1/volumes/NAME/why': ['look', (asked) => why(asked, whyVolume)],
  'GET /v1/groups/NAME/outages/recent': ['look', recentOutages],
  'GET /v1/groups/NAME/outages/day': ['look', outagesOf('day')],
  'GET /v1/groups/NAME/outages/month': ['look', outagesOf('month')],
  'GET /v1/groups/NAME/outages/year': ['look', outagesOf('year')],
  'GET /v1/volumes/NAME/timeline': ['look', recoveries],
  // A program may print a password, so `look` is not enough.
  'GET /v1/groups/NAME/output': ['move', output],
  'POST /v1/groups/NAME/move': ['move', move],
  'POST /v1/groups/NAME/cleanup': ['move', cleanup],
  'POST /v1/groups/NAME/start': ['move', start],
  'POST /v1/groups/NAME/stop': ['move', stop],
  'POST /v1/groups/NAME/restart': ['move', restart],
  'POST /v1/groups/NAME/delete': ['define', deleteGroup],
  'POST /v1/groups/NAME/orders': ['move', orderResource],
  'GET /v1/orders': [null, orderStates],
  'POST /v1/mode': [null, setMode],
  'GET /v1/groups/NAME/definition': ['define', definition],
  'POST /v1/groups/NAME/definition': ['define', define],
};

const NAME = /(?<=^\/v1\/(?:groups|volumes|members)\/)\w[\w.-]{0,63}(?=\/)/;
/** As many as `holdfast logs` shows. */
const OUTPUT_LINES = 50;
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

async function history({ daemon, user }: Asked) {
  const whole = await daemon.get('history', { limit: HISTORY_LIMIT });
  return { ...whole, data: whole.data.filter((entry) => isVisible(user, entry)) };
}

/** The daemon's own sentences about a node would name all groups. */
async function why(asked: Asked, explain: typeof whyGroup) {
  const [now, past] = await Promise.all([status(asked), history(asked)]);
  const data = explain(now.data, past.data, asked.name);
  if (data === null) throw new HoldfastError('UNKNOWN_SUBJECT', { name: asked.name });
  return { ...now, data };
}

async function explainGroup(asked: Asked) {
  const { data } = await asked.daemon.get('outages', { group: asked.name, ...OUTAGES_FOR_WHY });
  return await why(asked, (now, past, name) => whyGroup(now, past, name, data[0]?.outages));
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
      const lines = cleanText(text)
        .split(/(?<=\n)/)
        .slice(-OUTPUT_LINES);
      if (text !== '') tails.push({ resource, text: lines.join('') });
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
