/** What befalls the standby of a replicated database. Only the family `replicated` draws these faults. */
import type { Fault } from '../faults.ts';
import { LEG_NODES } from '../mirror/legs.ts';

export const replicaFaults: readonly Fault[] = [
  {
    name: 'standby-server-crashes',
    rate: 8,
    longestMs: 1,
    begin: ({ cluster, group }) => {
      for (const node of LEG_NODES) cluster.databaseUnder(group)?.on(node)?.standby?.end();
      return undefined;
    },
  },
  {
    name: 'stream-killed',
    rate: 6,
    longestMs: 1,
    begin: ({ cluster, group }) => {
      for (const node of LEG_NODES) cluster.databaseUnder(group)?.on(node)?.primary?.endStream();
      return undefined;
    },
  },
  {
    name: 'standby-flushes-nothing',
    rate: 8,
    longestMs: 6_000,
    begin: ({ cluster, group }) => {
      const database = cluster.databaseUnder(group);
      const directory = database?.directory(database.standby.name);
      if (directory === undefined) return undefined;
      directory.hangs = true;
      return () => {
        directory.hangs = false;
      };
    },
  },
];
