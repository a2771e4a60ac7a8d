/** The actions of the buttons: the question before each order, and the request that it sends. */
import { isProblemCode, problem } from '../../lib/error.ts';
import type { ClusterStatus, Explanation } from '../../operator/api/operator.ts';
import { ask, order } from './daemon.ts';
import { confirmOrder, explain, tell } from './dialog.ts';
import { byId, h, show } from './dom.ts';
import type { Facts } from './facts.ts';
import { targetsOf } from './offers.ts';

/** `action`, and one of `node`, `group`, `volume` and `code`, come from the button. */
export async function act(
  { status }: Facts,
  { action, node = '', group = '', volume = '', code = '' }: DOMStringMap,
): Promise<void> {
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
      return confirmOrder({
        title: `Clean up ${group}`,
        consequence: `The cluster clears the failure count of ${group}, and tries to start it again.`,
        verb: 'Try again',
        run: (reason) => order(`/v1/groups/${group}/cleanup`, {}, reason),
      });
    case 'standby':
    case 'online':
      return setMode(kind, name, action);
    case 'start':
    case 'stop':
    case 'restart':
    case 'delete':
      return confirmOrder({
        title: `${GROUP_VERBS[action].label} ${group}`,
        consequence: `${group} ${GROUP_VERBS[action].consequence}`,
        verb: `${GROUP_VERBS[action].label} it`,
        run: (reason) => order(`/v1/groups/${group}/${action}`, {}, reason),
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
    run: (reason) => order(`/v1/groups/${name}/move`, { to: select.value || null }, reason),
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
    run: (reason) =>
      order(`/v1/groups/${group}/orders`, { resource: resource.value, verb: verb.value }, reason),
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
    run: (reason) => order('/v1/mode', { subject: { kind, [kind]: name }, mode }, reason),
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

/** `previewed` is the revision that the text was compared with. */
type Preview = { lines: string[]; interrupts: boolean; previewed?: string | null };

/**
 * The first click shows the changes. The second click applies them, if neither the text nor the group has changed.
 * After a refusal, the text stays, and the next click shows the changes again.
 */
async function edit(group: string): Promise<void> {
  const path = `/v1/groups/${group}/definition`;
  const area = h(
    'textarea',
    { rows: '14', spellcheck: 'false' },
    (await ask<string>(path)).data,
  ) as HTMLTextAreaElement;
  const changes = h('pre', { role: 'status' });
  let shown: Omit<Preview, 'lines'> & { text: string } = { text: '', interrupts: false };
  area.addEventListener('input', () => show(byId('confirm'), 'Show changes'));
  const run = async (reason: string) => {
    const text = area.value;
    const dryRun = text !== shown.text || byId('confirm').textContent !== 'Apply';
    const body = {
      text,
      dryRun,
      yes: shown.interrupts,
      ...(!dryRun && { previewed: shown.previewed }),
    };
    const { data } = await order<Preview>(path, body, reason).catch((error) => {
      show(changes);
      show(byId('confirm'), 'Show changes');
      throw error;
    });
    const { lines, interrupts } = data;
    shown = { ...data, text };
    show(
      changes,
      lines.join('\n') || 'Nothing differs.',
      interrupts ? `\nThis may interrupt the clients of ${group}.` : '',
    );
    show(byId('confirm'), 'Apply');
    return !dryRun;
  };
  const consequence = 'The commands in a definition run as root on every node.';
  const choice = h('div', {}, h('label', {}, 'Definition', area), changes);
  confirmOrder({ title: `Edit ${group}`, consequence, verb: 'Show changes', choice, run });
}
