/** The type `container`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { absolutePath, words } from '../../values.ts';
import { environment, probe, progressSource, signalName } from '../values.ts';

/**
 * With one of these, a container would leave its cgroup, lose its name, or start without a lease. `-d` may share its
 * word with other switches, and with one last letter that takes a value, as in `-dp 80:80`.
 */
const RESERVED_OPTION =
  /^(-[itPq]*d[itPq]*[a-z]?|--(detach|restart|name|pod|cgroups?|cgroup-parent))(=|$)/;

const engineOption = z
  .string()
  .refine(
    (word) => !RESERVED_OPTION.test(word),
    'Holdfast names, places and restarts the container itself; remove this option',
  );

const volume = z
  .string()
  .regex(/^\/[^:,]*:\/[^:,]*(:[\w,]+)?$/, 'expected /ON/THE/NODE:/INSIDE, optionally with :ro');

export const containerSchema = z.strictObject({
  image: z.string().regex(/^\w[\w.:/@-]*$/, 'expected the name of an image'),
  engine: z.enum(['podman', 'docker', 'containerd']).optional(),
  command: words.optional(),
  volumes: z.array(volume).optional(),
  disposable: z
    .array(z.string().regex(/^\/[^:,]+$/, 'expected a directory inside the container'))
    .optional(),
  options: z.array(engineOption).optional(),
  environment: environment
    .refine((all) => !all.join('').includes('\n'), 'expected values of one line')
    .optional(),
  'environment-file': absolutePath.optional(),
  'stop-signal': signalName.optional(),
  recover: words.optional(),
  readiness: probe.optional(),
  progress: progressSource.optional(),
  monitor: probe.optional(),
});

export const manifest: Manifest = {
  summary: 'A Podman, Docker or containerd container.',
  class: 'application',
  claims: [],
  schema: containerSchema,
  perNode: ['engine', 'options', 'environment', 'environment-file', 'readiness', 'monitor'],
  timeouts: seconds({ start: 60, stop: 30, interval: 2, monitor: 10 }),
  descriptions: {
    image:
      'The image, with a fixed tag or a digest. containerd needs the full name, with its registry.',
    engine:
      'The program that runs the container. It and Holdfast must run as root. Default: podman.',
    command:
      'The arguments after the image name. With containerd they also replace the entry point.',
    volumes:
      'Directories of the node that the container sees, such as /srv/web:/data. Each volume of the image needs one.',
    disposable:
      'Directories inside the container whose files may be lost. They are writable despite --read-only.',
    options: 'More options for the `run` command of the engine.',
    'stop-signal': 'The signal that stops the container. Default: the signal that the image names.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).ContainerAgent(tools),
};
