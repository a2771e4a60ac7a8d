/** The resources from which a script builds its group, and the mistakes that an operator can make in them. */
import type { GroupDefinition, ResourceDefinition } from '../../../src/cluster/definition.ts';
import { groupNamed } from '../../daemon/a-group.ts';
import { powerFenceOf } from '../simulation/definitions.ts';

export const GROUP = 'g';
export const NODE = 'node1';

export type Resources = readonly ResourceDefinition[];
export type Shape = { readonly hasDisk: boolean; readonly hasPowerFence: boolean };

/** The parameters with which an application is wrong on every node, until an edit corrects it. */
export const MISTAKES = {
  /** Its start fails. */
  'wrong-command': { command: ['typo'] },
  /** Its stop fails. So does its kill, as that of an OCF agent or of steps does. */
  'wrong-stop': { stop: ['typo'] },
  /** Both of these. That is harder than a real agent, which counts as stopped what has never started. */
  'missing-program': { command: ['typo'], stop: ['typo'] },
  /** Its start fails, and so does the check of a standby. */
  'unknown-user': { user: 'typo' },
} as const;
export type Mistake = keyof typeof MISTAKES;

const isWrong = ({ parameters }: ResourceDefinition, key: string) =>
  String(parameters[key]) === 'typo';
export const lacksUser = (resource: ResourceDefinition) => isWrong(resource, 'user');
export const cannotStop = (resource: ResourceDefinition) => isWrong(resource, 'stop');
export const cannotStart = (resource: ResourceDefinition) =>
  isWrong(resource, 'command') || lacksUser(resource);

/** Each edit that writes a command gives it a higher edition, as an upgrade of the program would. */
export function inEdition(resource: ResourceDefinition, edition: number): ResourceDefinition {
  return { ...resource, parameters: { command: [`edition ${edition}`] } };
}

export function editionOf({ parameters }: ResourceDefinition): number {
  return Number(/^edition (\d+)$/.exec(String(parameters['command']))?.[1] ?? 0);
}

const TIMEOUTS = {
  startTimeoutMs: 10_000,
  stopTimeoutMs: 8_000,
  monitorIntervalMs: 5_000,
  monitorTimeoutMs: 2_000,
};

function resource(name: string, type: string, needs: readonly string[]): ResourceDefinition {
  return { name, type, needs, parameters: {}, ...TIMEOUTS };
}

const optional = (definition: ResourceDefinition): ResourceDefinition => ({
  ...definition,
  critical: false,
});

/** An edit adds and removes these. None needs another one of them. */
export const EXTRAS = {
  sidecar: resource('sidecar', 'application', ['app']),
  second: resource('second', 'floating-ip', []),
  exporter: optional(resource('exporter', 'application', ['app'])),
  /** The disk does not fence it. */
  mailer: optional(resource('mailer', 'application', ['ip'])),
  spare: optional(resource('spare', 'floating-ip', [])),
} as const;
export type Extra = keyof typeof EXTRAS;

export function firstDefinition(shape: Shape, extras: readonly Extra[]): GroupDefinition {
  const group = groupNamed(GROUP, [NODE]);
  const storage = group.resources
    .filter(({ name }) => shape.hasDisk && (name === 'lun' || name === 'data'))
    .map((definition) => ({ ...definition, ...TIMEOUTS }));
  const below = [
    ...storage,
    ...(shape.hasPowerFence ? [powerFenceOf(GROUP, [NODE])] : []),
    resource('ip', 'floating-ip', []),
  ];
  const needs = below.map(({ name }) => name).filter((name) => name !== 'lun');
  const app = resource('app', 'application', needs);
  return { ...group, resources: [...below, app, ...extras.map((name) => EXTRAS[name])] };
}

export const keyOf = (resource: string): string => `${GROUP}/${resource}`;
