/**
 * The spellings of a disk's identity. Linux shows `naa.6001405…`, and udev, multipath, lsblk and the storage's own
 * tools each write the same designator in another way.
 *
 * A name that has lost a part of the designator is no spelling. udev's `scsi-1…` has lost the blanks of a `t10.…`.
 *
 * Reference: systemd's 60-persistent-storage.rules; parse_vpd_pg83 in multipath-tools; SPC-4 §7.8.6.
 */

/** What udev and the device mapper put before a designator. */
const LINK = /^(\/dev\/(disk\/by-id|mapper)\/)?((dm-uuid-)?mpath-|dm-name-|scsi-|nvme-|wwn-)?/i;

/** The first digit of an NAA designator gives its length. */
const NAA = '6[\\da-f]{31}|[2-5][\\da-f]{15}';
const EUI = '(?:[\\da-f]{8}){2,4}';

/** Linux's prefix for the digits of each pattern. scsi_id and multipath write the designator's type first. */
const HEXADECIMAL = [
  ['naa', `(?:naa\\.0x|0x|3)?(${NAA})`],
  ['eui', `(?:eui\\.0x|2)(${EUI})`],
  ['naa', 'naa\\.([\\da-f]+)'],
  ['eui', 'eui\\.([\\da-f]+)'],
  ['uuid', 'uuid\\.([\\da-f]{8}(?:-[\\da-f]{4}){3}-[\\da-f]{12})'],
  ['nvme', 'nvme\\.([\\da-f]{4}(?:-[\\da-f]*){3})'],
].map(([prefix, pattern]) => ({ prefix, pattern: new RegExp(`^${pattern}$`) }));

/** The rest of these is the disk's own text, so its capitals and blanks count. A name string may end with a LUN. */
const TEXT = /^(t10\.|iqn\.|(?:naa|eui)\.[\da-f]+,)([ -~]+)$/i;
const LONGEST = 255;

/** The identity as Linux writes it. Null: the text is no identity. */
export function usualIdentity(written: string): string | null {
  const name = written.trim();
  if (name.length > LONGEST) return null;
  const [, head, text] = TEXT.exec(name) ?? [];
  if (head !== undefined) return `${head.toLowerCase()}${text}`;
  const designator = name
    .replace(LINK, '')
    .replace(/(?<=[\da-f]{2}):(?=[\da-f]{2})/gi, '')
    .toLowerCase();
  for (const { prefix, pattern } of HEXADECIMAL) {
    const [, digits] = pattern.exec(designator) ?? [];
    if (digits !== undefined) return `${prefix}.${digits}`;
  }
  return null;
}

/** A disk may report capitals, and the log keeps what an earlier release has accepted. So both sides are spelt anew. */
export function isSameIdentity(a: string, b: string): boolean {
  return a === b || (usualIdentity(a) ?? a) === (usualIdentity(b) ?? b);
}
