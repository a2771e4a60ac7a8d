/** The routes that give an order. Each answers once the cluster has accepted it, and has it followed to its end. */
import { randomUUID } from 'node:crypto';
import { revisionOf } from '../cluster/wanted/revisions.ts';
import { REQUESTS } from '../operator/api/requests.ts';
import { STEADY_MS } from '../operator/results/await-result.ts';
import {
  type Goal,
  groupMoves,
  groupRestarts,
  groupStarts,
  groupStops,
  groupsSettle,
  orderEnds,
  whileGroupExists,
} from '../operator/results/goals.ts';
import { goalOfMode } from '../operator/results/order-goals.ts';
import { checked } from '../operator/server/http.ts';
import { type Asked, demand, follow, status } from './asked.ts';
import { ALL, may } from './page/roles.ts';

export async function orderStates({ orders, user }: Asked) {
  return { data: orders.statesOf(user.name, (scope) => may(user, 'move', scope)) };
}

export async function move(asked: Asked) {
  const { daemon, name: group, body, author } = asked;
  const request = { ...checked(REQUESTS.Move, body, 'body'), group };
  const answer = await daemon.post('move', request, author);
  followTo(asked, groupMoves(group, answer.data.from, answer.data.to));
  return answer;
}

export async function cleanup(asked: Asked) {
  const answer = await asked.daemon.post('cleanupGroup', { group: asked.name }, asked.author);
  const settles = groupsSettle(({ group }) => group === asked.name);
  followTo(asked, whileGroupExists(asked.name, settles));
  return answer;
}

export async function start(asked: Asked) {
  const answer = await asked.daemon.post('startGroup', { group: asked.name }, asked.author);
  followTo(asked, groupStarts(asked.name));
  return answer;
}

export async function stop(asked: Asked) {
  const answer = await asked.daemon.post('stopGroup', { group: asked.name }, asked.author);
  followTo(asked, groupStops(asked.name), 0);
  return answer;
}

export async function restart(asked: Asked) {
  const answer = await asked.daemon.post('restartGroup', { group: asked.name }, asked.author);
  followTo(asked, groupRestarts(asked.name, answer.data.epoch));
  return answer;
}

/** A graceful stop may outlast a request to the daemon. The revision protects an edit that comes in that time. */
export async function deleteGroup(asked: Asked) {
  const { daemon, name: group, author } = asked;
  const revisions = { [group]: revisionOf((await daemon.get('snapshot', {})).data.state, group) };
  const answer = await daemon.post('stopGroup', { group }, author);
  // The second step is due even if no page asks for the result.
  const named = { ...asked, orderId: asked.orderId ?? randomUUID() };
  follow(named, {
    async finish(reach) {
      await reach(groupStops(group), 0);
      await daemon.post('deleteGroup', { group, revisions }, author);
      return [`${group} is deleted; \`holdfast apply --rollback ${group}\` brings it back`];
    },
  });
  return answer;
}

export async function orderResource(asked: Asked) {
  const { daemon, name: group, body, author } = asked;
  const order = checked(REQUESTS.ResourceOrder, body, 'body');
  const answer = await daemon.post('orderResource', { ...order, group }, author);
  followTo(asked, orderEnds(group, order.resource, answer.data), 0);
  return answer;
}

export async function setMode(asked: Asked) {
  const { daemon, user, body, author } = asked;
  const order = checked(REQUESTS.Mode, body, 'body');
  const { subject, mode } = order;
  const scope = 'group' in subject ? subject.group : ALL;
  // Maintenance switches monitoring and failover off.
  demand(user, mode === 'maintenance' ? 'define' : 'move', scope);
  const goal = await goalOfMode(subject, mode, async () => (await status(asked)).data.groups);
  const answer = await daemon.post('setMode', order, author);
  const guarded = scope === ALL ? goal : whileGroupExists(scope, goal);
  const headline = `the ${subject.kind} is ${mode === 'online' ? mode : `in ${mode}`}`;
  follow(
    { ...asked, name: scope },
    {
      finish: async (reach) => [
        headline,
        ...(await reach(guarded, mode === 'online' ? STEADY_MS : 0)),
      ],
    },
  );
  return answer;
}

function followTo(asked: Asked, goal: Goal, steadyMs = STEADY_MS): void {
  follow(asked, { finish: (reach) => reach(goal, steadyMs) });
}
