/**
 * Says where the writes of a container land. Pure.
 *
 * An image names the directories of its data as volumes. Podman and Docker give each of them an anonymous volume on
 * the node's own disk, unless something else is mounted at exactly that path. So the mapping of a parent does not help
 * there. containerd ignores an image's volumes, so their files land in the container's own layer.
 *
 * Reference: podman-run(1) `--image-volume`, `--mount`; OCI Image Specification, "Volumes".
 */
import { resolve } from 'node:path/posix';
import { isWithin, mountOver } from '../../../linux/mounts.ts';
import type { ContainerParameters } from './engines.ts';

/**
 * - `node`: a directory of the node.
 * - `engine`: a named or an anonymous volume of the engine.
 * - `layer`: the container's own layer, or an overlay that ends with the container.
 * - `memory`: a tmpfs, which tells that the operator expects the files to vanish.
 * - `read-only`: it accepts no write.
 */
type Kind = 'node' | 'engine' | 'layer' | 'memory' | 'read-only';

/** `directory` is inside the container. `source` is on the node, and empty if it is not known. */
export type Mapping = { readonly kind: Kind; readonly directory: string; readonly source: string };

/** What a container has, or would get. */
export type Layout = {
  readonly imageVolumes: readonly string[];
  readonly mappings: readonly Mapping[];
};

/** One spelling for each path inside a container. */
export const inside = (path: string): string => resolve('/', path);

export function mapping(kind: Kind, directory: string, source = ''): Mapping {
  return { kind, directory: inside(directory), source };
}

/** What `volumes` and `options` ask for. */
export function writtenMappings({ volumes = [], options = [] }: ContainerParameters): Mapping[] {
  return [
    ...[...volumes, ...valuesOf(options, /^(?:--volume(?:=|$)|-[itPq]*v=?)/)].map(ofVolume),
    ...valuesOf(options, /^--?mount(?:=|$)/).flatMap(ofMount),
    ...valuesOf(options, /^--tmpfs(?:=|$)/).map((text) =>
      mapping('memory', text.split(':')[0] ?? ''),
    ),
  ];
}

/** The layout that the next start would give the container. */
export function plannedLayout(
  parameters: ContainerParameters,
  imageVolumes: readonly string[],
): Layout {
  const written = writtenMappings(parameters);
  const mode = valuesOf(parameters.options ?? [], /^--image-volume(?:=|$)/).at(-1);
  if (parameters.engine === 'containerd' || mode === 'ignore')
    return { imageVolumes, mappings: written };
  const added = withoutMapping(imageVolumes, written).map((volume) =>
    mapping(mode === 'tmpfs' ? 'memory' : 'engine', volume),
  );
  return { imageVolumes, mappings: [...written, ...added] };
}

export function withoutMapping(paths: readonly string[], mappings: readonly Mapping[]): string[] {
  const mapped = new Set(mappings.map(({ directory }) => directory));
  return [...new Set(paths.map(inside)).difference(mapped)];
}

/**
 * The places that hold data which the operator has not declared disposable: the image's volumes, whatever is mounted
 * inside them, and the engine's volumes. Only those of the kind `node` can move with the group.
 */
export function dataPlaces(layout: Layout, disposable: readonly string[] = []): Mapping[] {
  const { mappings } = layout;
  const volumes = layout.imageVolumes.map(inside);
  const waived = disposable.map(inside);
  const wanted = volumes.filter((volume) => !waived.includes(volume));
  const inherited = withoutMapping(wanted, mappings).map((directory): Mapping => {
    const above = mountOver(directory, mappings);
    if (above === null) return mapping('layer', directory);
    const rest = `./${directory.slice(above.directory.length)}`;
    return mapping(above.kind, directory, above.source && resolve(above.source, rest));
  });
  const own = mappings.filter(
    ({ kind, directory }) =>
      !waived.includes(directory) &&
      (kind === 'engine' || wanted.some((volume) => isWithin(directory, volume))),
  );
  return [...inherited, ...own].filter(({ kind }) => kind !== 'memory' && kind !== 'read-only');
}

/** The values of an option, which follow the flag in the same word or in the next. */
function valuesOf(options: readonly string[], flag: RegExp): string[] {
  return options.flatMap((word, at) =>
    flag.test(word) ? word.replace(flag, '') || (options[at + 1] ?? []) : [],
  );
}

/** `[SOURCE:]DIRECTORY[:MODES]`. A source that is no path names a volume of the engine. */
function ofVolume(text: string): Mapping {
  const [source = '', directory, modeList = ''] = text.split(':');
  if (directory === undefined) return mapping('engine', source);
  const modes = modeList.split(',');
  if (modes.includes('ro')) return mapping('read-only', directory);
  if (modes.includes('O')) return mapping('layer', directory);
  return source.startsWith('/') ? mapping('node', directory, source) : mapping('engine', directory);
}

/** `type=bind,src=…,dst=…`. containerd has the modes in `options=rbind:ro`. */
function ofMount(text: string): Mapping | [] {
  const pairs = text.split(',').map((field) => field.split(/=(.*)/s));
  const field = (...keys: string[]) => {
    const pair = pairs.findLast(([key = '']) => keys.includes(key.toLowerCase()));
    return pair && (pair[1] ?? 'true');
  };
  const directory = field('dst', 'dest', 'destination', 'target');
  if (directory === undefined) return [];
  const modes = field('options')?.split(':') ?? [];
  const isReadOnly = /^(true|1)$/i.test(field('ro', 'readonly') ?? '') || modes.includes('ro');
  const type = field('type') ?? 'volume';
  return ofType(type, { directory, source: field('src', 'source') ?? '', isReadOnly });
}

/** `type` is the engine's word for the mount. */
export function ofType(
  type: string,
  mount: { readonly directory: string; readonly source: string; readonly isReadOnly: boolean },
): Mapping {
  const { directory, source, isReadOnly } = mount;
  if (isReadOnly) return mapping('read-only', directory);
  if (type === 'tmpfs' || type === 'ramfs') return mapping('memory', directory);
  if (type === 'volume') return mapping('engine', directory, source.startsWith('/') ? source : '');
  return mapping(type === 'bind' || type === 'rbind' ? 'node' : 'layer', directory, source);
}
