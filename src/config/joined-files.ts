/**
 * Reads the files of `holdfast apply -f a -f b` as one. Each file has its own anchors and its own faults. No file
 * overrides another, so their order does not matter: what two of them say about one thing is a fault.
 *
 * The state machine finds the other conflicts between files, such as one address in two groups.
 */
import type { Timeouts } from '../cluster/timing.ts';
import { isEqual } from '../lib/equal.ts';
import type { Fault, Path } from './fault.ts';
import { checkGroups, type WantedGroups } from './groups-file.ts';
import type { Nodes } from './members.ts';
import { revisionsIn } from './revisions.ts';
import { isMap, listAt, textAt, valueAt } from './shape.ts';
import { checkSource, type Source } from './source.ts';
import { notInFile } from './wording.ts';

/** What a file says about one thing. Two files may agree on a setting or a deletion, but not on a definition. */
type Statement = {
  readonly about: string;
  readonly verb: 'defined' | 'deleted' | 'set';
  readonly path: Path;
  readonly value?: unknown;
};

/** As `checkGroups`, for several files. */
export function checkJoined(
  sources: readonly Source[],
  nodes: Nodes,
  timeouts?: Timeouts,
): { readonly wanted: WantedGroups | null; readonly faults: readonly Fault[] } {
  if (sources.length > 1) reportOverlaps(sources);
  const checked = sources.map((source) => checkGroups(source, nodes, timeouts));
  const faults = checked.flatMap((each) => each.faults);
  const parts = checked.flatMap(({ wanted }) => wanted ?? []);
  if (parts.length < sources.length)
    return { wanted: null, faults: faults.filter(({ severity }) => severity === 'error') };
  const wanted = joined(parts, sources);
  const untrue = new Set([
    ...wanted.groups.map(({ group }) => notInFile('group', group)),
    ...(wanted.volumes ?? []).map(({ volume }) => notInFile('volume', volume)),
  ]);
  return { wanted, faults: faults.filter(({ detail }) => !untrue.has(detail)) };
}

/** The reader of one file reports the overlaps inside it. */
function reportOverlaps(sources: readonly Source[]): void {
  const firsts = new Map<string, Statement & { readonly source: Source }>();
  for (const source of sources) {
    checkSource(source, () => {
      for (const statement of statementsIn(source.value)) {
        const { about, verb, path, value } = statement;
        const first = firsts.getOrInsert(about, { ...statement, source });
        const agrees = verb !== 'defined' && verb === first.verb && isEqual(value, first.value);
        if (first.source === source || agrees) continue;
        const place = `${first.source.file}, ${first.source.lineOf(first.path)}`;
        const code =
          verb === 'defined' && first.verb === verb ? 'DUPLICATE_NAME' : 'CONFIG_INVALID';
        const detail = `${about} is already ${first.verb} in ${place}`;
        source.error(code, path, detail, 'remove one of the two');
      }
    });
  }
}

function statementsIn(file: unknown): readonly Statement[] {
  const named = (verb: Statement['verb'], name: string | null, path: Path): Statement[] =>
    name === null ? [] : [{ about: `the name ${name}`, verb, path }];
  const keysAt = (...path: Path): readonly Path[] => {
    const table = path.reduce(valueAt, file);
    return isMap(table) ? Object.keys(table).map((key) => [...path, key]) : [];
  };
  const settings = [
    ['timeouts'],
    ['interconnects'],
    ...keysAt('capacity'),
    ...keysAt('addresses').flatMap((path) => keysAt(...path)),
  ];
  return [
    ...['groups', 'volumes'].flatMap((section) =>
      listAt(file, section).flatMap((entry, index) =>
        named('defined', textAt(entry, 'name'), [section, index, 'name']),
      ),
    ),
    ...listAt(file, 'delete').flatMap((name, index) =>
      named('deleted', String(name), ['delete', index]),
    ),
    ...settings.flatMap((path): Statement[] => {
      const value = path.reduce(valueAt, file);
      return value === undefined
        ? []
        : [{ about: `\`${path.join('.')}\``, verb: 'set', path, value }];
    }),
  ];
}

function joined(parts: readonly WantedGroups[], sources: readonly Source[]): WantedGroups {
  const all = <Key extends keyof WantedGroups>(key: Key) =>
    parts.map((part) => part[key]).filter((value) => value !== undefined);
  const [volumes, addresses, listed] = [all('volumes'), all('addresses'), all('revisions')];
  const byNode = Map.groupBy(addresses.flatMap(Object.entries), ([node]) => node);
  const revisions = revisionsIn(
    sources.map(({ value }) => value),
    listed.length === 0 ? undefined : merged(listed),
  );
  return {
    groups: all('groups').flat(),
    volumes: volumes.length === 0 ? undefined : volumes.flat(),
    gone: all('gone').flat(),
    capacities: merged(all('capacities')),
    timeouts: all('timeouts')[0],
    interconnects: all('interconnects')[0],
    addresses:
      addresses.length === 0
        ? undefined
        : Object.fromEntries(
            [...byNode].map(([node, entries]) => [node, merged(entries.map(([, own]) => own))]),
          ),
    ...(revisions && { revisions }),
  };
}

function merged<Value>(tables: readonly Readonly<Record<string, Value>>[]): Record<string, Value> {
  return Object.fromEntries(tables.flatMap((table) => Object.entries(table)));
}
