/** What the manifests of all services share. */
import { resolve } from 'node:path';
import { z } from 'zod';
import { DEFAULT_MAX_LAG_MS, READ_REPLICA } from '../../cluster/read-replica.ts';
import type { Manifest } from '../manifest.ts';
import { probe } from '../programs/values.ts';
import { matching } from '../storage/values.ts';
import { duration } from '../values.ts';
import type { Service } from './port.ts';

const port = z.int().min(1).max(65_535);

export const plainPath = matching(
  /^\/[\w/.@+-]+$/,
  'an absolute path of letters, digits and _ . @ + -',
).transform((path) => resolve(path));

const commonSchema = z.strictObject({
  directory: plainPath,
  port,
  program: plainPath.exactOptional(),
  user: matching(
    /^(?!root$)[a-z_][\w.-]{0,31}$/i,
    'the name of a user other than root',
  ).exactOptional(),
  readiness: probe.optional(),
  monitor: probe.optional(),
});

/** All parameters that a service can have. Only a database may have these. */
export const serviceSchema = commonSchema.extend({
  'recovery-time': duration.exactOptional(),
  'recovery-rate': z.number().min(1, 'expected at least 1 MiB per second').exactOptional(),
  role: z
    .literal(READ_REPLICA, `expected ${READ_REPLICA}; a primary needs no role`)
    .exactOptional(),
  'max-lag': duration.exactOptional(),
});

type Options = Pick<Manifest, 'summary' | 'timeouts'> & {
  readonly port: number;
  /** What lies in the directory. */
  readonly holds: string;
  /** A directory that the program dictates. */
  readonly directory?: string;
  /** The usual name of the server's program. */
  readonly program: string;
  /** Who the parameter `user` is, and its default. Missing: the program has no such choice. */
  readonly user?: string;
  readonly needsSyncMount?: true;
  readonly mayNeedSyncMount?: true;
  readonly startsEarly?: true;
  /** For a database: the MiB of its log that a slow machine recovers in a second (`recovery.ts`). */
  readonly recoveryRate?: number;
  /** The database stays safe with a small log, so it takes `recovery-time`. */
  readonly hasRecoveryTime?: true;
  /** Its `Service` has `readStream`, so it takes `role` and `max-lag`. */
  readonly mayBeReadReplica?: true;
  readonly load: () => Promise<{ readonly service: Service }>;
};

export function serviceManifest(options: Options): Manifest {
  const {
    summary,
    timeouts,
    directory,
    needsSyncMount = false,
    startsEarly = false,
    recoveryRate,
    hasRecoveryTime,
    mayBeReadReplica,
  } = options;
  const ofDatabase = serviceSchema.omit({
    ...(!hasRecoveryTime && { 'recovery-time': true }),
    ...(!mayBeReadReplica && { role: true, 'max-lag': true }),
  });
  const withUser: typeof commonSchema = recoveryRate === undefined ? commonSchema : ofDatabase;
  const schema: z.ZodObject<
    Omit<typeof commonSchema.shape, 'user'>,
    z.core.$strict
  > = options.user === undefined ? withUser.omit({ user: true }) : withUser;
  return {
    summary,
    class: 'application',
    claims: [{ parameter: 'directory', kind: 'directory' }],
    schema: schema.extend({
      directory: directory ? z.literal(directory).default(directory) : commonSchema.shape.directory,
      port: port.default(options.port),
    }),
    timeouts,
    descriptions: {
      directory: `Holds ${options.holds}. The first start creates it, on a file system of the group.`,
      port: `The TCP port on the floating addresses. Default: ${options.port}.`,
      program: `The path of \`${options.program}\` on every node. Default: where the common systems install it.`,
      ...(options.user !== undefined && { user: options.user }),
      readiness: 'Replaces the built-in probe. A command does not run as root.',
      monitor: 'Replaces the health check after the start. A command does not run as root.',
      ...(hasRecoveryTime && {
        'recovery-time':
          'Limits a crash recovery to about this time, which costs throughput. Default: no limit.',
      }),
      ...(mayBeReadReplica && {
        role: 'Declares a read replica, which streams from a primary elsewhere. Default: the server is a primary.',
        'max-lag': `A read replica that lags by more than this is degraded. Default: ${DEFAULT_MAX_LAG_MS / 1_000}s.`,
      }),
      ...(recoveryRate && {
        'recovery-rate': `The MiB of log that a crash recovery replays in a second. Default: ${recoveryRate}.`,
      }),
    },
    service: {
      port: options.port,
      needsSyncMount,
      ...(options.mayNeedSyncMount && { mayNeedSyncMount: true }),
      startsEarly,
      ...(recoveryRate && { recoveryRate }),
    },
    provesStop: true,
    createAgent: async (tools) => {
      const { ServiceAgent } = await import('./service-agent.ts');
      return new ServiceAgent(tools, (await options.load()).service);
    },
  };
}
