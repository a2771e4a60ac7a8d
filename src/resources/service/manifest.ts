/** What the manifests of all services share. */
import { resolve } from 'node:path';
import { z } from 'zod';
import type { Manifest } from '../manifest.ts';
import { probe } from '../programs/values.ts';
import { matching } from '../stack/values.ts';
import type { Service } from './port.ts';

const port = z.int().min(1).max(65_535);

export const serviceSchema = z.strictObject({
  directory: matching(
    /^\/[\w/.@+-]+$/,
    'an absolute path of letters, digits and _ . @ + -',
  ).transform((path) => resolve(path)),
  port,
  readiness: probe.optional(),
  monitor: probe.optional(),
});

type Options = Pick<Manifest, 'summary' | 'timeouts'> & {
  readonly port: number;
  /** What lies in the directory. */
  readonly holds: string;
  /** A directory that the program dictates. */
  readonly directory?: string;
  readonly needsSyncMount?: true;
  readonly load: () => Promise<{ readonly service: Service }>;
};

export function serviceManifest(options: Options): Manifest {
  const { summary, timeouts, directory, needsSyncMount = false } = options;
  return {
    summary,
    class: 'application',
    claims: [{ parameter: 'directory', kind: 'directory' }],
    schema: serviceSchema.extend({
      directory: directory
        ? z.literal(directory).default(directory)
        : serviceSchema.shape.directory,
      port: port.default(options.port),
    }),
    timeouts,
    descriptions: {
      directory: `Holds ${options.holds}. The first start creates it, on a file system of the group.`,
      port: `The TCP port on the floating addresses. Default: ${options.port}.`,
      readiness: 'Replaces the built-in probe. A command does not run as root.',
      monitor: 'Replaces the health check after the start. A command does not run as root.',
    },
    service: { needsSyncMount },
    provesStop: true,
    createAgent: async (tools) => {
      const { ServiceAgent } = await import('./service-agent.ts');
      return new ServiceAgent(tools, (await options.load()).service);
    },
  };
}
