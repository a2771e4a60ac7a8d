/** Redis and its fork Valkey. They take the same settings, but neither reads the other's newer files. */
import type { Release, Server } from '../port.ts';

export const SERVERS: readonly string[] = ['redis-server', 'valkey-server'];

/** A link may give Valkey the name of Redis, so only the output counts. Valkey 7 calls itself "Server". */
export async function identify(
  _server: string,
  ask: () => Promise<string>,
): Promise<Release | null> {
  const [, program = 'Valkey', version] =
    /^(?:(\w+) )?server v=(\d+\.\d+)/im.exec(await ask()) ?? [];
  return version === undefined ? null : { program, version };
}

/** The tools lie beside the server, and their names begin like its own. */
export function redisTool(
  { server }: { readonly server: Pick<Server, 'path'> },
  tool: 'cli' | 'check-aof' | 'check-rdb',
): string {
  return `${server.path.replace(/-server$/, '')}-${tool}`;
}
