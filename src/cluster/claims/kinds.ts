/**
 * The kinds of things that a resource can claim. Each kind has one canonical spelling, so that two spellings of one
 * thing are equal. The state machine accepts any text as a parameter, so each spelling has a result for any text.
 */

type Kind = {
  /** Null: this value claims nothing. */
  readonly spell: (written: string) => string | null;
  /** Each node has its own, so groups that have no node in common may use the same name. */
  readonly isLocal?: true;
  /** The claim covers everything below the path. */
  readonly isTree?: true;
};

const kinds = {
  disk: { spell: diskName },
  'volume group': { spell: (name) => name },
  'mount point': { spell: plainPath, isTree: true },
  directory: { spell: plainPath, isTree: true },
  'IP address': { spell: ipAddress },
  'MAC address': { spell: (mac) => mac.toLowerCase() },
  'emulated address': { spell: (name) => name },
  unit: { spell: (unit) => unit.replace(/\.service$/, ''), isLocal: true },
  'pid file': { spell: plainPath, isLocal: true },
  export: { spell: plainPath, isLocal: true },
  fsid: { spell: fsidIn, isLocal: true },
} satisfies Record<string, Kind>;

export type ClaimKind = keyof typeof kinds;
export const KINDS: Readonly<Record<ClaimKind, Kind>> = kinds;

/** A manifest says with this that the value of a parameter belongs to one group. Each item of a list is a claim. */
export type ClaimRule = {
  readonly parameter: string;
  readonly kind: ClaimKind;
  /** The value is unique only together with this other parameter. */
  readonly within?: string;
};

/** udev makes these links from the identity of a disk. */
function diskName(written: string): string {
  const name = plainPath(written)
    .replace(/^\/dev\/disk\/by-id\/(wwn-0x|scsi-3|dm-uuid-mpath-3)/, 'naa.')
    .replace(/^\/dev\/disk\/by-id\/nvme-(?=eui\.|uuid\.)/, '');
  return /^(naa|eui|uuid)\./i.test(name) ? name.toLowerCase() : name;
}

/** Removes `.`, `..` and needless slashes from an absolute path. */
function plainPath(written: string): string {
  if (!written.startsWith('/')) return written;
  const names: string[] = [];
  for (const name of written.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return `/${names.join('/')}`;
}

/** Without its prefix length. The URL standard fixes the spelling of IPv6, so all nodes agree on it. */
function ipAddress(written: string): string {
  const address = written.replace(/\/\d+$/, '');
  if (!address.includes(':')) return address;
  return URL.parse(`http://[${address}]/`)?.hostname.slice(1, -1) ?? address;
}

/** Every NFS server may have its own root, which is `fsid=root` or `fsid=0` (exports(5)). */
function fsidIn(options: string): string | null {
  const [, fsid = 'root'] = /(?:^|,)fsid=([^,]+)/.exec(options) ?? [];
  const number = Number(fsid);
  if (fsid === 'root' || number === 0) return null;
  return Number.isSafeInteger(number) ? String(number) : fsid.toLowerCase().replace(/\W/g, '');
}
