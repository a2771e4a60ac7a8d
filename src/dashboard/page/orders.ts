/** The actions of the buttons: the question before each order, and the request that it sends. */
import { isProblemCode, problem } from '../../lib/error.ts';
import type { ClusterStatus, Explanation } from '../../operator/api/operator.ts';
import { ask } from './daemon.ts';
import { explain, tell } from './dialog.ts';
import { h } from './dom.ts';
import { edit } from './editor.ts';
import type { Facts } from './facts.ts';
import { targetsOf } from './offers.ts';
import { confirmOrder } from './order-dialog.ts';

/** `action`, and one of `node`, `group`, `volume` and `code`, come from the button. */
export async function act(
  { status }: Facts,
  { action, node = '', group = '', volume = '', code = '', refusal }: DOMStringMap,
): Promise<void> {
  if (refusal !== undefined) return tell('Not possible now', h('p', {}, refusal));
  const [kind, name] = [
    node ? 'node' : volume ? 'volume' : 'group',
    node || volume || group,
  ] as const;
  switch (action) {
    case 'why':
      return explain((await ask<Explanation>(`/v1/${node ? 'member' : kind}s/${name}/why`)).data);
    case 'problem':
      return explainCode(code);
    case 'move':
      return move(status.data, group);
    case 'cleanup':
      return void confirmOrder({
        title: `Clean up ${group}`,
        consequence: `The cluster clears the failure count of ${group}, and tries to start it again.`,
        verb: 'Try again',
        request: () => ({ path: `/v1/groups/${group}/cleanup` }),
      });
    case 'standby':
    case 'online':
      return setMode(kind, name, action);
    case 'start':
    case 'stop':
    case 'restart':
    case 'delete':
      return void confirmOrder({
        title: `${GROUP_VERBS[action].label} ${group}`,
        consequence: `${group} ${GROUP_VERBS[action].consequence}`,
        verb: `${GROUP_VERBS[action].label} it`,
        request: () => ({ path: `/v1/groups/${group}/${action}` }),
      });
    case 'resource':
      return orderResource(status.data, group);
    case 'output':
      return await output(group);
    case 'edit':
      return await edit(group);
  }
}

function explainCode(code: string): void {
  const { cause, remedy } = problem(isProblemCode(code) ? code : 'INTERNAL');
  tell(`Why ${code}`, h('p', {}, cause), h('h3', {}, 'What to do'), h('p', {}, remedy));
}

function move(status: ClusterStatus, name: string): void {
  const targets = status.groups.filter(({ group }) => group === name).flatMap(targetsOf);
  const options = targets.map((node) => h('option', { value: node }, node));
  const select = h(
    'select',
    {},
    h('option', { value: '' }, 'the best node'),
    ...options,
  ) as HTMLSelectElement;
  confirmOrder({
    title: `Move ${name}`,
    consequence: `${name} stops, and starts on another node. Clients are interrupted meanwhile.`,
    verb: 'Move it',
    choice: h('label', {}, 'To', select),
    request: () => ({ path: `/v1/groups/${name}/move`, body: { to: select.value || null } }),
  });
}

const GROUP_VERBS = {
  start: { label: 'Start', consequence: 'starts on the best eligible node.' },
  stop: {
    label: 'Stop',
    consequence: 'stops gracefully. Clients get no answer until you start it.',
  },
  restart: {
    label: 'Restart',
    consequence: 'stops gracefully and starts again. Clients are interrupted meanwhile.',
  },
  delete: {
    label: 'Delete',
    consequence: 'stops, and its definition is deleted. The data on its disks are not touched.',
  },
};

function orderResource({ groups }: ClusterStatus, group: string): void {
  const names = groups
    .find((known) => known.group === group)
    ?.resources.map(({ resource }) => resource);
  const select = (values: readonly string[]) =>
    h('select', {}, ...values.map((value) => h('option', { value }, value))) as HTMLSelectElement;
  const [resource, verb] = [select((names ?? []).toReversed()), select(['reload', 'restart'])];
  confirmOrder({
    title: `Reload or restart a resource of ${group}`,
    consequence: 'A restart includes the resources that depend on it. The others run on.',
    verb: 'Do it',
    choice: h('div', {}, h('label', {}, 'Resource', resource), h('label', {}, 'Action', verb)),
    request: () => ({
      path: `/v1/groups/${group}/orders`,
      body: { resource: resource.value, verb: verb.value },
    }),
  });
}

const CONSEQUENCES = {
  node: {
    standby: 'hands its groups over, and takes no new ones.',
    online: 'may take groups again.',
  },
  volume: {
    standby:
      'is unmounted on all nodes. Its groups stop, and other programs that use it are killed.',
    online: 'is mounted again, and its groups start.',
  },
  group: {
    standby: 'stops. Clients get no answer until you set it online.',
    online: 'runs and is monitored again.',
  },
};

function setMode(kind: keyof typeof CONSEQUENCES, name: string, mode: 'standby' | 'online'): void {
  confirmOrder({
    title: `${mode === 'standby' ? 'Standby' : 'Online'}: ${name}`,
    consequence: `${name} ${CONSEQUENCES[kind][mode]}`,
    verb: mode === 'standby' ? 'Set to standby' : 'Set online',
    request: () => ({ path: '/v1/mode', body: { subject: { kind, [kind]: name }, mode } }),
  });
}

/** `tails` is null if the node does not answer. */
type NodeOutput = { node: string; tails: { resource: string; text: string }[] | null };

async function output(group: string): Promise<void> {
  const { data } = await ask<NodeOutput[]>(`/v1/groups/${group}/output`);
  const parts = data.flatMap(({ node, tails }) => {
    if (tails === null) return [h('p', {}, `${node} does not answer, so its output is missing.`)];
    if (tails.length === 0) return [h('p', {}, `The programs have printed nothing on ${node}.`)];
    return tails.flatMap(({ resource, text }) => [
      h('h3', {}, `${resource} on ${node}`),
      h('pre', {}, text),
    ]);
  });
  if (data.length === 0) parts.push(h('p', {}, `${group} has not run on any node.`));
  tell(`Output of ${group}`, ...parts);
}
