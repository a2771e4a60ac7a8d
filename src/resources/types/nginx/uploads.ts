/**
 * nginx acknowledges an upload right after it has renamed the file, and cannot be told to sync. With the mount option
 * `sync`, XFS reports an I/O error in that rename, but ext4 reports success. So uploads on ext4 get a warning.
 */
import type { Place } from '../../service/port.ts';
import { type Setup, unsuitable } from '../../service/setup.ts';

/** As statfs(2) reports it, also for ext3. */
const EXT4_MAGIC = 'ef53';
/** With this setting, an allowed address needs no password. */
const SATISFY_ANY = /^[^#\n]*\bsatisfy\s+any\b/m;

type Settings = {
  readonly directory: string;
  /** The output of `nginx -T`. */
  readonly dump: string;
  readonly roots: readonly Place[];
};

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE */
export async function reportUploadsOnExt4(settings: Settings, setup: Setup): Promise<void> {
  const targets = await uploadTargets(settings, setup);
  if (targets.length === 0) return;
  // A target that does not exist yet has no file system, and stat goes on with the others.
  const { stdout } = await setup.ask('stat', '-fc%t', '--', ...targets);
  if (!stdout.split('\n').includes(EXT4_MAGIC)) return;
  throw unsuitable(
    'on ext4, nginx can acknowledge an upload that an I/O error undoes; move the data to XFS (docs/recipes.md)',
  );
}

/** The directories to which a client can write. */
async function uploadTargets({ directory, dump, roots }: Settings, setup: Setup) {
  const written = roots.filter(({ use }) => use === 'written').map(({ path }) => path);
  const ofOperator = written.toSpliced(written.indexOf(`${directory}/www`), 1);
  // Holdfast's own location /uploads/ is closed until the operator lets somebody in.
  const isOpen =
    SATISFY_ANY.test(dump) ||
    (await setup.succeeds('grep', '-q', '^[^#].*:', `${directory}/passwords`));
  return isOpen ? [`${directory}/www/uploads`, ...ofOperator] : ofOperator;
}
