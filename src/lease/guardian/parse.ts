/**
 * Checks the lines that the daemon sends. Both processes are of one version, so a line that does not fit means a broken
 * daemon. The checks use no schema library: the guardian has to stay small.
 */
import { parseJson } from '../../lib/json.ts';
import type { Teardown } from '../../linux/teardown.ts';
import type { RegisteredVolume, ToGuardian } from './messages.ts';

type Check = (value: unknown) => boolean;
/** A check for each field of each kind. The compiler finds a missing one. */
type Kinds<T extends { kind: string }> = {
  [One in T as One['kind']]: Record<Exclude<keyof One, 'kind' | 'isFenced' | 'isOptional'>, Check>;
};

const text: Check = (value) => typeof value === 'string';
const number: Check = Number.isFinite;
const orNull = (check: Check) => (value: unknown) => value === null || check(value);
const optional = (check: Check) => (value: unknown) => value === undefined || check(value);
const flag = optional((value) => value === true);
const list = (check: Check) => (value: unknown) => Array.isArray(value) && value.every(check);
const command: Check = (value) => Array.isArray(value) && value.length > 0 && value.every(text);
/** A signal to the process group 0 would kill the guardian; one to the group 1 would kill every process. */
const pid: Check = (value) => Number.isInteger(value) && Number(value) > 1;
const subject: Check = (value) =>
  Array.isArray(value) && value.length === 2 && text(value[0]) && Number.isInteger(value[1]);

function fields(checks: Record<string, Check>): Check {
  const all = Object.entries(checks);
  return (value) => all.every(([name, check]) => check(Object(value)[name]));
}

function oneOf<T extends { kind: string }>(kinds: Kinds<T>): Check {
  const all = Object.entries<Record<string, Check>>(kinds);
  const byKind = new Map(all.map(([kind, checks]) => [kind, fields(checks)]));
  return (value) => byKind.get(Object(value).kind)?.(value) ?? false;
}

const route = fields({
  destination: text,
  device: text,
  metric: number,
  gateway: orNull(text),
  source: orNull(text),
  table: orNull(number),
});

const teardown = oneOf<Teardown>({
  'block-address': { group: text, address: text },
  'delete-address': { device: text, address: text },
  'delete-link': { device: text },
  'delete-route': { route },
  'delete-rule': { from: text, to: text, mark: number, table: number, priority: number },
  'kill-cgroup': { path: text },
  'seal-cgroup': { path: text },
  'freeze-cgroup': { path: text, needsProcess: flag },
  'bar-starts': { path: text },
  'kill-process-group': { pid, startTicks: number },
  'unmount-lazily': { path: text },
  'suspend-volume': { table: text },
  'remove-maps': { stem: text, disks: list(text) },
  'run-command': {
    argv: command,
    environment: list(text),
    timeoutMs: optional(number),
    cgroup: optional(text),
  },
  'remove-drop-in': { path: text, reload: command },
  'withdraw-port': { segment: text, address: text, node: text },
});

const isMessage = oneOf<ToGuardian | RegisteredVolume>({
  'register-volume': { requestId: number, table: text, serveUntilMs: orNull(number) },
  register: {
    group: text,
    epoch: number,
    serveUntilMs: number,
    downByMs: number,
    addresses: list(text),
    teardown: list(teardown),
    secret: text,
    publishTo: list(text),
    handover: optional(text),
    staysUntilMs: optional(number),
    graceEndMs: optional(number),
    freeze: optional(fields({ steps: list(teardown), forMs: number })),
  },
  freeze: { group: text, epoch: number },
  'tear-down': { group: text, epoch: number },
  renew: { requestId: number, serveUntilMs: number, downByMs: number, subjects: list(subject) },
  silence: {},
  ping: {},
  frozen: { group: text, epoch: number, downByMs: number, awaitsThaw: flag },
  thawed: { group: text, epoch: number },
  unregister: { group: text, epoch: number, keepsBlocked: flag },
});

/** Returns null if the line is not a message. */
export function parseMessage(line: string): ToGuardian | RegisteredVolume | null {
  const value = parseJson(line);
  return isMessage(value) ? (value as ToGuardian | RegisteredVolume) : null;
}
