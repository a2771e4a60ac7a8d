/**
 * Removes a failed write from the end of Redis's append-only file.
 *
 * After an I/O error or a power loss, the file may have its new length without its new contents. The gap reads as
 * zeros, and Redis refuses to start. Redis acknowledges a write only after its sync, and exits if the sync fails. So
 * nothing behind such a gap was acknowledged. Only three findings justify a cut:
 *
 * - The file ends in zeros. Every command ends with a newline, so no whole command lies behind the last newline.
 * - The file is unreadable at blocks that the file system has marked as never written. No sync of them has succeeded.
 * - Near the end, a block has whole commands and then only zeros. That is how the last successful sync has left it, so
 *   the next write has reached only its later blocks.
 *
 * Other damage may lie before acknowledged writes, so it stays, and Redis refuses it. `redis-check-aof --fix` would
 * drop those writes. The mount option `data_err=abort` is no substitute, because a power loss reports no error.
 *
 * A value can imitate each of these signs, so a sign alone only makes `redis-check-aof` read the log. Nothing that the
 * tool reads as a whole command is cut. If the tool gives no verdict, the log stays as it is, and Redis judges it.
 *
 * Redis itself drops the unfinished command or transaction that a cut leaves (`aof-load-truncated`).
 *
 * Reference: filefrag(8); FIEMAP_EXTENT_UNWRITTEN in Linux Documentation/filesystems/fiemap.rst.
 */
import { dirname } from 'node:path';
import { syncArgv, syncCommand } from '../../../linux/process/portable-commands.ts';
import type { Site } from '../port.ts';
import { type Setup, setupFailure, unsuitable } from '../setup.ts';
import { redisTool } from './installed.ts';

/** A block of a file system is a multiple of this. */
const SMALLEST_BLOCK_BYTES = 1024;
/** Redis syncs once for each turn of its event loop. A stale block further from the end counts as other damage. */
const LARGEST_WRITE_BYTES = 16 * 1024 * 1024;

/**
 * Prints the verdict of `redis-check-aof`, which is $3, on the log $1, and works in $2. Since Redis 7, the tool takes
 * any file for a manifest if one of its lines begins with "file", as a key may. So it gets a real manifest.
 * The tool also quotes from a snapshot, so only the last verdict is its own.
 */
const CHECK = `mkdir -p "$2"; cd "$2"; ln -sfT "$1" log; echo 'file log seq 1 type b' > manifest
if [[ $("$3" 2>&1) == *manifest* ]]; then input=manifest; else input=log; fi
{ "$3" $input | grep -aE '^(AOF analyzed:|RDB preamble .* not sane)' || true; } | tail -n1`;

/** A command from shell text. Its arguments begin at `$1`. */
const script = (text: string, ...argv: readonly (string | number)[]) => [
  'bash',
  '--norc',
  '-eo',
  'pipefail',
  '-c',
  text,
  'bash',
  ...argv.map(String),
];

/**
 * Reads only the end and the block map of a healthy log. What it cuts stays beside the log, in `NAME.cut-*`.
 *
 * @throws HoldfastError SERVICE_DATA_UNSUITABLE if a gap lies inside a value; SERVICE_SETUP_FAILED if a command fails
 */
export async function repairLog(log: string, site: Site, setup: Setup): Promise<void> {
  const size = await sizeOf(log, setup);
  if (size === 0) return;
  const unwritten = await firstUnwrittenByte(log, size, setup);
  const endsInZeros = (await setup.output(...script('tail -c1 "$1" | od -An -tx1', log))) === '00';
  if (unwritten === null && !endsInZeros && !(await hasZerosAfterNewline(log, setup))) return;

  const readable = await readableBytes(log, site, setup);
  // A log may begin with a snapshot, which can end in any byte. Its signature is the name of Redis or of a fork.
  const hasSnapshot = /^[A-Z]/.test(await setup.output('head', '-c1', log));
  // The tool of Valkey 9 takes its own snapshot for damage, so that is no verdict.
  if (readable === null || (hasSnapshot && readable === 0)) return;
  const isStale = size - readable <= LARGEST_WRITE_BYTES && (await isStaleAt(log, readable, setup));
  const gap = isStale ? Math.min(readable, unwritten ?? readable) : unwritten;
  if (gap === null && !endsInZeros) return;
  // The tool reads less than a block of zeros as the rest of an annotation, such as `#TS:`. Only a value holds more.
  if (gap !== null && gap + SMALLEST_BLOCK_BYTES <= readable) {
    // Redis would serve zeros in a value. But it may have done so before, and acknowledged more writes since.
    throw unsuitable(
      `${log} has unwritten blocks inside a value, at byte ${gap}; see docs/configure/redis.md`,
    );
  }
  const lineStart = await startOfLine(log, gap ?? size, setup);
  const length = hasSnapshot ? Math.max(readable, lineStart) : lineStart;
  if (length < size) await cutAndKeep(log, { length, keptFrom: Math.min(readable, length) }, setup);
}

/**
 * For a log that is being adopted. A sparse copy skips the zeros in a value, and XFS may mark those blocks as never
 * written. This writes the whole commands again in place, so that no later start takes such blocks for a failed write.
 */
export async function fillCopiedLog(log: string, site: Site, setup: Setup): Promise<void> {
  const size = await sizeOf(log, setup);
  if (size === 0 || (await firstUnwrittenByte(log, size, setup)) === null) return;
  const readable = (await readableBytes(log, site, setup)) ?? 0;
  const fill =
    'dd if="$1" of="$1" count="$2" iflag=count_bytes bs=1M conv=notrunc,fsync status=none';
  await setup.run(...script(fill, log, readable));
}

/** A missing log counts as empty. */
const sizeOf = async (log: string, setup: Setup) => Number(await setup.read('stat', '-Lc%s', log));

/** The copy begins with the unfinished command, and is durable before the log shrinks. */
async function cutAndKeep(
  log: string,
  { length, keptFrom }: { readonly length: number; readonly keptFrom: number },
  setup: Setup,
): Promise<void> {
  const keep =
    'dd if="$1" of="$(mktemp "$1.cut-$2-XXXX")" skip="$2" iflag=skip_bytes bs=4K conv=sparse,fsync';
  await setup.run(...script(keep, log, keptFrom));
  await setup.run(...syncArgv('contents', dirname(log)));
  const cut = `truncate -s "$2" "$1"; ${syncCommand('contents')} "$1"
    echo "Holdfast cut a failed write off $1, at byte $2"`;
  await setup.run(...script(cut, log, length));
}

/** Null if there is none, or if the file system cannot tell. A hole does not count, because a copy may be sparse. */
async function firstUnwrittenByte(log: string, size: number, setup: Setup): Promise<number | null> {
  // Without the sync of `-s`, blocks whose contents still wait in the cache would count as unwritten.
  const extents = await setup.output(...script('filefrag -skv "$1" | grep unwritten || true', log));
  const kibibytes = /^\s*\d+:\s*(\d+)\.\./m.exec(extents)?.[1];
  if (kibibytes === undefined) return null;
  const offset = Number(kibibytes) * 1024;
  // XFS reserves blocks behind the end of a growing file.
  return offset < size ? offset : null;
}

/** A cheap sign of a stale block. A binary value can look the same. */
function hasZerosAfterNewline(log: string, setup: Setup): Promise<boolean> {
  return setup.succeeds(
    ...script('tail -c "$2" "$1" | grep -acP "^\\x00"', log, LARGEST_WRITE_BYTES),
  );
}

/** Whether zeros begin at `offset`, inside a block, and end exactly where a later block begins. */
async function isStaleAt(log: string, offset: number, setup: Setup): Promise<boolean> {
  const { stdout } = await setup.ask('cmp', `--ignore-initial=${offset}:0`, log, '/dev/zero');
  const zeros = Number(/ differ: \w+ (\d+)/.exec(stdout)?.[1] ?? 1) - 1;
  return offset % SMALLEST_BLOCK_BYTES !== 0 && (offset + zeros) % SMALLEST_BLOCK_BYTES === 0;
}

/** The length of the whole commands and transactions before the first damage. Null if the tool cannot tell. */
async function readableBytes(log: string, site: Site, setup: Setup): Promise<number | null> {
  if (!(await setup.succeeds('test', '-w', log))) throw setupFailure(`Redis may not write ${log}`);
  const { stdout } = await setup.ask(
    ...script(CHECK, log, `${site.run}/log-check`, redisTool(site, 'check-aof')),
  );
  const bytes = /ok_up_to=(\d+)/.exec(stdout)?.[1];
  return bytes === undefined ? null : Number(bytes);
}

/** The offset behind the last newline before `offset`, or 0. */
async function startOfLine(log: string, offset: number, setup: Setup): Promise<number> {
  const measure = '{ head -c "$2" "$1"; echo; } | tail -n1 | head -c-1 | wc -c';
  return offset - Number(await setup.output(...script(measure, log, offset)));
}
