/**
 * Asks an engine for the identity and the volumes of an image, and for the mounts of a container.
 *
 * Reference: podman-inspect(1), docker-inspect(1), ctr(8); OCI Image Specification, "Image Index".
 */
import { z } from 'zod';
import { DIGEST_LIMIT, type ImageIdentity } from '../../../cluster/image-pin.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { parseJson } from '../../../lib/json.ts';
import { LONGEST_PROGRAM_MESSAGE, shortened } from '../../../lib/shortened.ts';
import { run } from '../../../linux/process/run.ts';
import type { ContainerParameters } from './engines.ts';
import { type Layout, type Mapping, mapping, ofType } from './mappings.ts';

export const ASK_TIMEOUT_MS: Millis = 60_000;

/** An image that the engine has. */
export type Image = ImageIdentity & {
  readonly volumes: readonly string[];
  /**
   * Resolves with a name for `run` that means this image wherever its tag moves.
   *
   * @throws HoldfastError CONTAINER_ENGINE_DOWN
   */
  hold(): Promise<string>;
};

/** A container that the engine has, whether or not it runs. */
export type Existing = Layout & {
  /** Null: the engine has its image no longer. */
  readonly image: Image | null;
  /**
   * Makes the engine keep these places beyond the container's end. Resolves with the name of what holds them, or with
   * null if the end does not delete them anyway.
   */
  keep(places: readonly Mapping[]): Promise<string | null>;
};

/** Each call may throw HoldfastError CONTAINER_ENGINE_DOWN. Null: the engine has no such thing. */
export type Inspector = {
  image(reference: string): Promise<Image | null>;
  container(name: string): Promise<Existing | null>;
};

const ABSENT = /no such (container|image|object)|image not known|not found/i;
const TAKEN = /already (in use|exists)/i;

/** @throws HoldfastError CONTAINER_ENGINE_DOWN, unless the command succeeds or its message is `expected` */
async function outputOf(argv: readonly string[], expected: RegExp): Promise<string | null> {
  const { status, stdout, stderr } = await run(argv, { timeoutMs: ASK_TIMEOUT_MS });
  if (status === 0) return stdout;
  if (expected.test(stderr)) return null;
  throw new HoldfastError('CONTAINER_ENGINE_DOWN', { detail: lastOutput(stderr) });
}

async function read<T>(argv: readonly string[], schema: z.ZodType<T>): Promise<T | null> {
  const output = await outputOf(argv, ABSENT);
  if (output === null) return null;
  const { data } = schema.safeParse(parseJson(output));
  if (data !== undefined) return data;
  const detail = `the answer to \`${argv.join(' ')}\` is not understood`;
  throw new HoldfastError('CONTAINER_ENGINE_DOWN', { detail });
}

export function lastOutput(output: string): string {
  return shortened(output.trim(), LONGEST_PROGRAM_MESSAGE);
}

const keys = z
  .record(z.string(), z.unknown())
  .nullish()
  .transform((table) => Object.keys(table ?? {}));
const configSchema = z.object({ Volumes: keys }).nullish();
const imageSchema = z.tuple([
  z.object({ Id: z.string(), RepoDigests: z.array(z.string()).nullish(), Config: configSchema }),
]);
const mountSchema = z.object({
  Type: z.string(),
  Name: z.string().optional(),
  Source: z.string(),
  Destination: z.string(),
  RW: z.boolean(),
});
const containerSchema = z.tuple([
  z.object({
    Id: z.string(),
    Image: z.string(),
    Mounts: z.array(mountSchema).nullish(),
    HostConfig: z.object({ Tmpfs: keys }),
  }),
]);

function existing(image: Image | null, parts: Pick<Existing, 'mappings' | 'keep'>): Existing {
  return { image, imageVolumes: image?.volumes ?? [], ...parts };
}

/** The name under which a registry has the image with this digest. `image` may have a tag, a digest or both. */
export function byDigest(image: string, digest: string): string {
  return `${image.replace(/(:[^/:@]*)?(@.*)?$/, '')}@${digest}`;
}

/**
 * `--rm` deletes the anonymous volumes of a container, except those that another container uses. So a container that
 * is never started keeps them.
 */
function podmanOrDocker(program: string): Inspector {
  const image: Inspector['image'] = async (reference) => {
    const found = await read([program, 'image', 'inspect', reference], imageSchema);
    if (found === null) return null;
    const [{ Id, RepoDigests, Config }] = found;
    // Podman leaves out the algorithm.
    const id = Id.includes(':') ? Id : `sha256:${Id}`;
    const digests = new Set(RepoDigests?.map((name) => name.replace(/.*@/, '')));
    const volumes = Config?.Volumes ?? [];
    return { id, digests: [...digests].slice(0, DIGEST_LIMIT), volumes, hold: async () => id };
  };
  const container: Inspector['container'] = async (name) => {
    const found = await read([program, 'container', 'inspect', name], containerSchema);
    if (found === null) return null;
    const [{ Id, Image, Mounts, HostConfig }] = found;
    const mounts = Mounts ?? [];
    const keep: Existing['keep'] = async (places) => {
      const volumes = mounts
        .filter(({ Type, Source }) => Type === 'volume' && places.some((p) => p.source === Source))
        .map(({ Name, Destination }) => `--volume=${Name}:${Destination}`);
      if (volumes.length === 0) return null;
      const keeper = `${name}_kept_${Id.slice(0, 12)}`;
      const idle = ['--pull=never', '--network=none', '--entrypoint=/never-started'];
      await outputOf([program, 'create', `--name=${keeper}`, ...idle, ...volumes, Image], TAKEN);
      return `the container ${keeper}`;
    };
    const mappings = [
      ...mounts.map(({ Type, Source: source, Destination: directory, RW }) =>
        ofType(Type, { directory, source, isReadOnly: !RW }),
      ),
      ...HostConfig.Tmpfs.map((directory) => mapping('memory', directory)),
    ];
    return existing(await image(Image), { mappings, keep });
  };
  return { image, container };
}

const descriptorSchema = z.object({
  digest: z.string(),
  platform: z
    .object({ os: z.string(), architecture: z.string(), variant: z.string().optional() })
    .optional(),
});
type Descriptor = z.infer<typeof descriptorSchema>;
/** An index, or the manifest of one platform. */
const manifestSchema = z.union([
  z.object({ manifests: z.array(descriptorSchema) }),
  z.object({ config: descriptorSchema }),
]);
const specMountSchema = z.object({
  destination: z.string(),
  type: z.string().default('bind'),
  source: z.string().default(''),
  options: z.array(z.string()).default([]),
});
const infoSchema = z.object({
  Image: z.string(),
  Snapshotter: z.string(),
  SnapshotKey: z.string(),
  CreatedAt: z.string(),
  Spec: z.object({ mounts: z.array(specMountSchema) }),
});

const ARCHITECTURE = process.arch === 'x64' ? 'amd64' : process.arch;
/** containerd asks for no later variant of amd64 or arm64. */
const BASE_VARIANTS = ['', 'v1', '8', 'v8'];

/**
 * The entries of an index, beginning with the one that containerd runs. The others follow, because `options` may name
 * another platform.
 *
 * Reference: containerd core/images/image.go, `Manifest`.
 */
export function byFit(entries: readonly Descriptor[], architecture: string): readonly Descriptor[] {
  const rank = ({ platform }: Descriptor): number => {
    if (platform === undefined) return 2;
    if (platform.os !== 'linux') return 4;
    if (platform.architecture !== architecture) return 3;
    return BASE_VARIANTS.includes(platform.variant ?? '') ? 0 : 1;
  };
  return entries.toSorted((a, b) => rank(a) - rank(b));
}

/** containerd 1 pulls only the node's platform, but containerd 2 also pulls the settings of all others. */
async function configBelow(digest: string): Promise<Pick<Image, 'id' | 'volumes'> | null> {
  const get = (wanted: string) => ['ctr', 'content', 'get', wanted];
  const manifest = await read(get(digest), manifestSchema);
  if (manifest === null) return null;
  if ('config' in manifest) {
    const found = await read(get(manifest.config.digest), z.object({ config: configSchema }));
    return found && { id: manifest.config.digest, volumes: found.config?.Volumes ?? [] };
  }
  for (const entry of byFit(manifest.manifests, ARCHITECTURE)) {
    const config = await configBelow(entry.digest);
    if (config !== null) return config;
  }
  return null;
}

/**
 * `--rm` deletes the snapshot that has the container's name. A commit gives it another name and keeps its directory,
 * so it also gets the later writes of a container that runs.
 */
const containerd: Inspector = {
  async image(reference) {
    const table = await outputOf(['ctr', 'images', 'list', `name=="${reference}"`], ABSENT);
    const digest = /\s(sha\d+:[\da-f]+)\s/.exec(table ?? '')?.[1];
    const config = digest && (await configBelow(digest));
    if (!config) return null;
    // containerd runs an image only by a name, and deletes one that has lost its last name.
    const hold = async () => {
      const name = byDigest(reference, digest);
      if (name === reference) return name;
      // It prints the name that it has stored.
      return (await outputOf(['ctr', 'images', 'tag', reference, name], TAKEN))?.trim() ?? name;
    };
    return { ...config, digests: [digest], hold };
  },
  async container(name) {
    const info = await read(['ctr', 'containers', 'info', name], infoSchema);
    if (info === null) return null;
    const keep: Existing['keep'] = async (places) => {
      if (!places.some(({ kind }) => kind === 'layer')) return null;
      const kept = `${name}_kept_${Date.parse(info.CreatedAt)}`;
      const snapshots = ['ctr', 'snapshots', `--snapshotter=${info.Snapshotter}`];
      // After the first commit, the old name is not found.
      await outputOf([...snapshots, 'commit', kept, info.SnapshotKey], /not found|already exists/);
      return `the snapshot ${kept}`;
    };
    const mappings = info.Spec.mounts.map(({ type, source, destination: directory, options }) =>
      ofType(type, { directory, source, isReadOnly: options.includes('ro') }),
    );
    return existing(await containerd.image(info.Image), { mappings, keep });
  },
};

export function inspectorOf({ engine = 'podman' }: ContainerParameters): Inspector {
  return engine === 'containerd' ? containerd : podmanOrDocker(engine);
}
