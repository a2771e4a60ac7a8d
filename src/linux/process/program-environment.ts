/**
 * The environment of a user's program, as systemd would give it to a service. The daemon's own variables stay out:
 * they describe the daemon's unit, and Holdfast sets `LC_ALL` only for the tools whose output it parses.
 *
 * Reference: systemd.exec(5), "Environment Variables in Spawned Processes".
 */
import { type Login, localUsers, loginsIn } from '../host/accounts.ts';
import { commandEnvironment, type RunOptions, run } from './run.ts';
import type { Variables } from './variables.ts';

/** The machine's locale reaches the daemon from systemd. `commandEnvironment` explains the session class. */
const INHERITED = /^(PATH|TZ|LANG|LANGUAGE|LC_(?!ALL$)\w+|XDG_SESSION_CLASS)$/;

/**
 * The whole environment, before the variables of a definition are added.
 *
 * @param user a name or a number; default: the daemon's own user
 * @throws HoldfastError as `run` does, if a name service must be asked
 */
export async function programEnvironment(
  user: string | undefined,
  bound: RunOptions,
): Promise<Variables> {
  const inherited = Object.entries(commandEnvironment()).flatMap(([name, value]) =>
    INHERITED.test(name) && value !== undefined ? [[name, value] as const] : [],
  );
  const login = await loginOf(user ?? String(process.getuid?.()), bound);
  return { ...Object.fromEntries(inherited), ...(login && loginVariables(login)) };
}

export function loginVariables({ name, home, shell }: Login): Variables {
  return { HOME: home || '/', USER: name, LOGNAME: name, SHELL: shell || '/bin/sh' };
}

/** Asks a name service only for a user who is not local. Null: the user is not known. */
export async function loginOf(user: string, bound: RunOptions): Promise<Login | null> {
  const local = await localUsers();
  const known = local.find(({ name }) => name === user) ?? local.find(({ uid }) => uid === user);
  return known ?? loginsIn((await run(['getent', 'passwd', '--', user], bound)).stdout)[0] ?? null;
}
