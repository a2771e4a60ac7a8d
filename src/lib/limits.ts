/**
 * The limits on what operators and their scripts hand to Holdfast. The file check, the API and the state machine all
 * take them from here, and a test compares the table in `docs/reference/sizes.md` with this one.
 */

export type Limit = {
  readonly most: number;
  /** `bytes`, or the plural of what is counted. */
  readonly unit: string;
  /** What the limit applies to. It completes the words "the limit for". */
  readonly of: string;
};

const [KIB, MIB] = [1 << 10, 1 << 20];

export const LIMITS = {
  /** A plan, a snapshot and a lapse of the lease each cost work for all groups. `npm run bench -- groups` tries it. */
  groups: { most: 1_000, unit: 'groups', of: 'a cluster' },
  /** As JSON. Each definition is one log entry, which must fit into a frame that another member can relay. */
  definitionBytes: { most: 48 * KIB, unit: 'bytes', of: 'the definition of one group or volume' },
  applyBytes: { most: 4 * MIB, unit: 'bytes', of: 'the definitions in one `apply`' },
  volumes: { most: 64, unit: 'volumes', of: 'one `apply`' },
  interconnects: { most: 64, unit: 'interconnects', of: 'one `apply`' },
  fileBytes: { most: 4 * MIB, unit: 'bytes', of: 'a YAML file' },
  /** This one and the next stop a small file whose aliases multiply each other. */
  expandedValues: { most: 500_000, unit: 'values', of: 'a YAML file with its aliases written out' },
  expandedBytes: { most: 16 * MIB, unit: 'bytes', of: 'a YAML file with its aliases written out' },
  nesting: { most: 64, unit: 'levels', of: 'the nesting of a YAML file' },
  mapKeys: { most: 3_500, unit: 'keys', of: 'one map in a YAML file' },
  errors: { most: 1_000, unit: 'errors', of: 'the report on one YAML file' },
  cibBytes: { most: 64 * MIB, unit: 'bytes', of: "Pacemaker's configuration" },
  cibNesting: { most: 64, unit: 'levels', of: "the nesting of Pacemaker's configuration" },
  requestBytes: { most: 16 * KIB, unit: 'bytes', of: 'the body of a request other than `apply`' },
  headerBytes: { most: 16 * KIB, unit: 'bytes', of: 'the headers of a request' },
  adminConnections: { most: 128, unit: 'connections', of: 'the administrators on one socket' },
  readerConnections: { most: 64, unit: 'connections', of: 'the read-only users on one socket' },
  watchers: { most: 32, unit: 'event streams', of: 'each kind of user on one socket' },
  dashboardBytes: { most: 128 * KIB, unit: 'bytes', of: 'the body of a request to the dashboard' },
} as const satisfies Record<string, Limit>;

/** `48 KiB`, or `1,000 groups`. */
export function amountOf({ most, unit }: Limit): string {
  if (unit !== 'bytes') return `${withCommas(most)} ${unit}`;
  return most < MIB ? `${most / KIB} KiB` : `${most / MIB} MiB`;
}

/** `the limit for a cluster is 1,000 groups`. Each refusal for a limit has these words. */
export function limitText(limit: Limit): string {
  return `the limit for ${limit.of} is ${amountOf(limit)}`;
}

/** `1,001 groups, but the limit for a cluster is 1,000 groups`. Null if `found` is within the limit. */
export function excessOf(limit: Limit, found: number): string | null {
  if (found <= limit.most) return null;
  return `${withCommas(found)} ${limit.unit}, but ${limitText(limit)}`;
}

/** `toLocaleString` would load the locale data, which costs a command several milliseconds. */
function withCommas(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ',');
}
