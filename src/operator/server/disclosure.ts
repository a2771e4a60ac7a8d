/**
 * Hides the values of resource parameters from read-only users, because any parameter may hold a password.
 *
 * The server writes every answer and event through this file, so a new route is covered too. Free text is not
 * searched here: the agents hide the values that they know (`lib/secrets.ts`).
 */
import type { GroupDefinition } from '../../cluster/definition.ts';
import { hasLegs } from '../../cluster/mirror.ts';
import { onceForEach } from '../../lib/map.ts';
import { HIDDEN } from '../../lib/secrets.ts';
import type { Access } from './access.ts';

export type Writer = (answer: unknown) => string;

export function writerFor(access: Access): Writer {
  const shown = access === 'admin' ? undefined : withoutValues;
  return (answer) => JSON.stringify(answer, shown);
}

const bytesByAccess = onceForEach((_answer: object) => new Map<Access, Buffer>());

/** Clients that share an answer also share its bytes, but only if they have the same rights. */
export function bytesOf(answer: object, access: Access): Buffer {
  const write = () => Buffer.from(writerFor(access)(answer));
  return bytesByAccess(answer).getOrInsertComputed(access, write);
}

export function hasHiddenValues({ resources }: Pick<GroupDefinition, 'resources'>): boolean {
  return resources.some(({ parameters }) => Object.values(parameters).includes(HIDDEN));
}

/** A replacer for JSON.stringify. */
function withoutValues(this: { readonly type?: unknown }, key: string, value: unknown): unknown {
  if (key !== 'parameters' || typeof value !== 'object' || value === null) return value;
  // A `volume` has only a name. `holdfast cluster plan` needs that, and the nodes of the legs.
  if (Array.isArray(value) || this.type === 'volume') return value;
  const isShown = (name: string) => hasLegs({ type: String(this.type) }) && name !== 'before-copy';
  return Object.fromEntries(
    Object.entries(value).map(([name, child]) => [
      name,
      isShown(name) ? child : hidden(name, child),
    ]),
  );
}

/** Lists of `NAME=VALUE`, for all nodes or, as `environment@node2`, for one. */
const NAMED = /^(environment|parameters)(@|$)/;

function hidden(parameter: string, value: unknown): unknown {
  if (!Array.isArray(value) || !NAMED.test(parameter)) return HIDDEN;
  return value.map((word) => `${/^[A-Za-z_][\w-]*=/.exec(String(word))?.[0] ?? ''}${HIDDEN}`);
}
