/**
 * The parameters and default timeouts of each resource type. `docs/resources.md` explains them to operators.
 *
 * The output of a schema is committed, and the agent reads it with the same schema. A definition holds only scalars
 * and lists of words: `environment: {A: b}` becomes `['A=b']`, and `readiness: {tcp: 'h:p'}` becomes `['tcp', 'h:p']`.
 *
 * The schemas do not ask whether a device exists, so a file can be checked on any machine.
 */
import { constants } from 'node:os';
import { z } from 'zod';
import type { Parameter } from '../../cluster/definition.ts';
import type { Millis } from '../../lib/ids.ts';
import { assignments, variablesIn } from '../../linux/process/variables.ts';
import { nfsExportSchema, nfsServerSchema } from '../nfs-types.ts';
import {
  bindSchema,
  filesystemSchema,
  luksSchema,
  partitionSchema,
  volumeGroupSchema,
} from '../stack/values.ts';
import {
  absolutePath,
  cidr,
  deviceName,
  duration,
  endpoint,
  ipAddress,
  macAddress,
  name,
  network,
  oneFamily,
  parsed,
  parseEndpoint,
  userName,
  word,
  words,
} from '../values.ts';
import { diskSchema, volumeDiskSchema } from './disk/manifest.ts';
import { powerFence } from './power-fence/manifest.ts';

export type ActionTimes = {
  readonly startTimeoutMs: Millis;
  readonly stopTimeoutMs: Millis;
  readonly monitorIntervalMs: Millis;
  readonly monitorTimeoutMs: Millis;
};

export type ResourceType = {
  readonly schema: z.ZodType<Readonly<Record<string, Parameter | undefined>>>;
  /** Parameters that may be written as `{per-node: {…}}`. What they name is local to a machine. */
  readonly perNode: readonly string[];
  /** Parameter → the types of resource that it may name in its group. Each name becomes a `needs`. */
  readonly refersTo: Readonly<Record<string, string | readonly string[]>>;
  readonly times: ActionTimes;
};

/** Either a network device of the node or a virtual-mac resource of the group, not both. */
function oneOfDevices(
  { device, on }: { device?: string | undefined; on?: string | undefined },
  context: z.RefinementCtx,
): void {
  if ((device === undefined) !== (on === undefined)) return;
  const message =
    on === undefined
      ? 'no network device is named; add `device: eth0`, or `on:` with the name of a virtual-mac'
      : 'both `device` and `on` are set; remove one of them';
  context.addIssue({ code: 'custom', message });
}

/** A definition holds lists of words, so a port becomes a word. */
const port = parsed(
  (value) =>
    typeof value === 'object' ? null : (parseEndpoint(`h:${value}`)?.port.toString() ?? null),
  'a port from 1 to 65535',
  { type: 'integer' },
);

export const floatingIpSchema = z
  .strictObject({
    address: cidr,
    device: deviceName.optional(),
    on: name.optional(),
    gateway: ipAddress.optional(),
    'gateway-loss': z.enum(['report', 'move']).optional(),
    'link-grace': duration.optional(),
    ports: z.array(port).optional(),
  })
  .superRefine(oneOfDevices)
  .superRefine(oneFamily);

export const virtualMacSchema = z.strictObject({
  parent: deviceName,
  mac: macAddress.optional(),
  'link-grace': duration.optional(),
});

const environment = z
  .record(
    z
      .string()
      .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'expected the name of an environment variable')
      .refine((key) => !key.startsWith('HOLDFAST_'), 'Holdfast sets HOLDFAST_…; use another name'),
    z.union([word, z.number(), z.boolean()]),
  )
  .transform(assignments);

const probe = z.union(
  [
    z.strictObject({ tcp: endpoint }).transform(({ tcp }) => ['tcp', tcp]),
    z
      .strictObject({
        http: z
          .url({ protocol: /^https?$/, error: 'expected an http or https URL' })
          .refine((url) => !/^\w+:\/\/[^/?#]*@/.test(url), 'expected a URL without a password'),
      })
      .transform(({ http }) => ['http', http]),
    z.strictObject({ command: words }).transform(({ command }) => ['command', ...command]),
  ],
  'expected one of {tcp: host:port}, {http: URL} or {command: [words]}',
);

const progressSource = z.enum(['postgresql', 'mariadb', 'output']);
export type ProgressSource = z.infer<typeof progressSource>;

const signalName = z
  .string()
  .regex(/^SIG[A-Z0-9]+$/, { error: 'expected a signal such as SIGTERM or SIGINT', abort: true })
  .refine((signal) => signal in constants.signals, 'expected a signal that Linux knows');

export const applicationSchema = z
  .strictObject({
    command: words.optional(),
    prestart: z.boolean().optional(),
    start: words.optional(),
    'pid-file': absolutePath.optional(),
    stop: words.optional(),
    'stop-signal': signalName.optional(),
    recover: words.optional(),
    user: userName.optional(),
    directory: absolutePath.optional(),
    environment: environment.optional(),
    'environment-file': absolutePath.optional(),
    readiness: probe.optional(),
    progress: progressSource.optional(),
    monitor: probe.optional(),
  })
  .superRefine(({ command, prestart, start }, context) => {
    const refuse = (key: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [key], message });
    if ((command === undefined) === (start === undefined)) {
      refuse(
        'command',
        'it needs either `command` or `start`; use only `command` if the program stays in the foreground',
      );
    }
    if (prestart === true && command === undefined && start !== undefined) {
      refuse('prestart', '`prestart` needs `command`; remove `prestart`, or use `command`');
    }
  });

const STARTS_CONTAINER = /^(\S*\/)?(docker|podman|nerdctl|ctr) (container )?(run|start) /;

/** Only the container agent may run an engine as an application. */
const applicationInFile = applicationSchema.refine(
  ({ command, start = [] }) => !STARTS_CONTAINER.test((command ?? start).join(' ')),
  'this container would outlive the lease; use a resource of type `container`',
);

export const stepsSchema = z.strictObject({
  start: words,
  stop: words.optional(),
  user: userName.optional(),
  directory: absolutePath.optional(),
  environment: environment.optional(),
  'environment-file': absolutePath.optional(),
  monitor: probe.optional(),
});

/** With one of these, a container would leave its control group, lose its name, or start without a lease. */
const RESERVED_OPTION = /^(-[it]*d[it]*|--(detach|restart|name|pod|cgroups?|cgroup-parent))(=|$)/;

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

export const routeSchema = z
  .strictObject({
    destination: network,
    device: deviceName.optional(),
    on: name.optional(),
    gateway: ipAddress.optional(),
    source: ipAddress.optional(),
    metric: z.int().min(1).max(4_294_967_295).optional(),
    table: z.int().min(1).max(4_294_967_295).optional(),
  })
  .superRefine(oneOfDevices)
  .superRefine(oneFamily);

const selector = parsed(
  (value) => (value === 'default' ? null : (ipAddress.or(network).safeParse(value).data ?? null)),
  'an address, or a network such as 198.51.100.0/24',
);

export const routingRuleSchema = z
  .strictObject({
    from: selector.optional(),
    to: selector.optional(),
    mark: z.int().min(1).max(4_294_967_295).optional(),
    table: z.int().min(1).max(4_294_967_295),
    priority: z.int().min(1).max(4_294_967_295).optional(),
  })
  .refine(
    ({ from, to, mark }) => (from ?? to ?? mark) !== undefined,
    'the rule would redirect all packets of the node; add `from`, `to` or `mark`',
  )
  .refine(
    ({ from, to }) => !from || !to || from.includes(':') === to.includes(':'),
    '`from` and `to` mix IPv4 and IPv6; write one rule for each',
  );

export const systemdSchema = z.strictObject({
  unit: z
    .string()
    .regex(/^[\w:@.\\][\w:@.\\-]{0,254}$/, 'expected the name of a unit')
    .refine(
      (unit) => !/@(\.\w+)?$/.test(unit),
      'a template cannot start; name an instance after the @',
    ),
  progress: progressSource.optional(),
  readiness: probe.optional(),
  monitor: probe.optional(),
});

/** Only the agent knows these parameters. It checks them on the node. */
const agentParameters = z
  .record(
    z.string().regex(/^[A-Za-z_][\w-]*$/, 'expected the name of a parameter'),
    z.union([word, z.number(), z.boolean()]),
  )
  .transform(assignments);

export const ocfSchema = z.strictObject({
  agent: z
    .string()
    .regex(
      /^([\w-][\w.-]*:)?[\w-][\w.-]*$/,
      'expected PROVIDER:TYPE such as heartbeat:pgsql, or the name of an agent of your own',
    ),
  parameters: agentParameters.optional(),
  'check-level': z.int().min(0).max(100).optional(),
});

export const moduleSchema = z.strictObject({
  module: z.string().regex(/^[\w-][\w.-]*$/, 'expected the name of a module, without its ending'),
  parameters: agentParameters.optional(),
});

/** Where something answers: `host:port`, or the path of a socket. */
const meetingPoint = parsed((value) => {
  if (typeof value !== 'string') return null;
  return value.startsWith('/') || parseEndpoint(value) !== null ? value : null;
}, 'host:port, or the absolute path of a socket');

export const emulatedAddressSchema = z.strictObject({
  segment: meetingPoint,
  address: z.string().min(1, 'expected a name'),
  target: meetingPoint,
});

/** Turns a committed parameter back into its form in a file, so that one schema checks both. */
export function asWritten(key: string, value: Parameter): unknown {
  if (typeof value !== 'object') return value;
  if (key === 'environment' || key === 'parameters') return variablesIn(value);
  if (key !== 'readiness' && key !== 'monitor') return value;
  const [kind = '', ...rest] = value;
  return { [kind]: kind === 'command' ? rest : rest[0] };
}

const times = (start: Millis, stop: Millis, interval: Millis, monitor: Millis): ActionTimes => ({
  startTimeoutMs: start,
  stopTimeoutMs: stop,
  monitorIntervalMs: interval,
  monitorTimeoutMs: monitor,
});

/** The other members may wait for a member that has lost this disk, so its check runs often. */
export const VOLUME_DISK: ResourceType = {
  schema: volumeDiskSchema,
  perNode: ['device'],
  refersTo: {},
  times: times(30_000, 60_000, 500, 4_000),
};

export const RESOURCE_TYPES: Readonly<Record<string, ResourceType>> = {
  disk: {
    schema: diskSchema,
    perNode: ['device'],
    refersTo: {},
    times: times(15_000, 5_000, 2_000, 4_000),
  },
  partition: {
    schema: partitionSchema,
    perNode: [],
    refersTo: { disk: 'disk' },
    times: times(30_000, 15_000, 30_000, 20_000),
  },
  'volume-group': {
    schema: volumeGroupSchema,
    perNode: [],
    refersTo: { disks: ['disk', 'partition', 'luks'] },
    times: times(60_000, 30_000, 30_000, 20_000),
  },
  luks: {
    schema: luksSchema,
    perNode: ['key-file', 'key-command', 'key-keyring'],
    refersTo: { disk: ['disk', 'partition', 'volume-group'] },
    times: times(60_000, 15_000, 5_000, 5_000),
  },
  filesystem: {
    schema: filesystemSchema,
    perNode: [],
    refersTo: { disk: ['disk', 'partition', 'volume-group', 'luks'] },
    times: times(60_000, 15_000, 2_000, 5_000),
  },
  volume: {
    schema: z.strictObject({ volume: name }),
    perNode: [],
    refersTo: {},
    times: times(15_000, 15_000, 2_000, 5_000),
  },
  bind: {
    schema: bindSchema,
    perNode: [],
    refersTo: { filesystem: ['filesystem', 'volume'] },
    times: times(15_000, 15_000, 2_000, 5_000),
  },
  'virtual-mac': {
    schema: virtualMacSchema,
    perNode: ['parent'],
    refersTo: {},
    times: times(5_000, 5_000, 1_000, 3_000),
  },
  'floating-ip': {
    schema: floatingIpSchema,
    perNode: ['device', 'gateway'],
    refersTo: { on: 'virtual-mac' },
    times: times(5_000, 5_000, 1_000, 3_000),
  },
  application: {
    schema: applicationInFile,
    perNode: [
      'command',
      'start',
      'pid-file',
      'stop',
      'recover',
      'user',
      'directory',
      'environment',
      'environment-file',
      'readiness',
      'monitor',
    ],
    refersTo: {},
    times: times(30_000, 15_000, 1_000, 5_000),
  },
  steps: {
    schema: stepsSchema,
    perNode: ['start', 'stop', 'user', 'directory', 'environment', 'environment-file', 'monitor'],
    refersTo: {},
    times: times(30_000, 15_000, 5_000, 5_000),
  },
  container: {
    schema: containerSchema,
    perNode: ['engine', 'options', 'environment', 'environment-file', 'readiness', 'monitor'],
    refersTo: {},
    times: times(60_000, 30_000, 2_000, 10_000),
  },
  route: {
    schema: routeSchema,
    perNode: ['device', 'gateway'],
    refersTo: { on: 'virtual-mac' },
    times: times(5_000, 5_000, 2_000, 3_000),
  },
  'routing-rule': {
    schema: routingRuleSchema,
    perNode: [],
    refersTo: {},
    times: times(5_000, 5_000, 1_000, 3_000),
  },
  systemd: {
    schema: systemdSchema,
    perNode: ['readiness', 'monitor'],
    refersTo: {},
    times: times(60_000, 30_000, 2_000, 10_000),
  },
  ocf: {
    schema: ocfSchema,
    perNode: ['parameters'],
    refersTo: {},
    times: times(60_000, 60_000, 10_000, 20_000),
  },
  'nfs-server': {
    schema: nfsServerSchema,
    perNode: [],
    refersTo: {},
    times: times(60_000, 30_000, 5_000, 10_000),
  },
  'nfs-export': {
    schema: nfsExportSchema,
    perNode: [],
    refersTo: {},
    times: times(20_000, 20_000, 5_000, 10_000),
  },
  module: {
    schema: moduleSchema,
    perNode: ['parameters'],
    refersTo: {},
    times: times(30_000, 15_000, 2_000, 5_000),
  },
  'power-fence': {
    schema: powerFence,
    perNode: [],
    refersTo: {},
    times: times(120_000, 5_000, 60_000, 5_000),
  },
  'emulated-address': {
    schema: emulatedAddressSchema,
    perNode: ['target'],
    refersTo: {},
    times: times(5_000, 5_000, 1_000, 3_000),
  },
};
