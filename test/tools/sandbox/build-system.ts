/** `build-system.ts CODENAME FOLDER`: makes the lower layer of another system's sandbox. Run it in a sandbox. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { provide, refreshLists } from './packages.ts';

// The folder gets its name only when it is complete. Its apt must reach the mirror in the same way as this one.
const SCRIPT = `set -e; [ ! -e "$2" ] || exit 0
  sh "$0" "$1" /run/system ca-certificates,e2fsprogs,iproute2,libatomic1,netbase,procps,util-linux-extra
  apt-config dump | grep -E '^Acquire::(https?::|Check-)' > /run/system/etc/apt/apt.conf.d/90mirror || true
  rm -rf "$2.partial"; cp -a /run/system "$2.partial"; mv "$2.partial" "$2"`;

const [codename = '', folder = ''] = process.argv.slice(2);
provide({ debootstrap: 'debootstrap' });
refreshLists();
console.error(`building Debian ${codename}, once: this takes a minute or two`);
const { status, stderr } = spawnSync(
  'flock',
  [
    `${folder}.lock`,
    'unshare',
    '--mount-proc',
    '--pid',
    '--fork',
    '--kill-child',
    'sh',
    '-c',
    SCRIPT,
    join(import.meta.dirname, 'bootstrap.sh'),
    codename,
    folder,
  ],
  { encoding: 'utf8' },
);
if (status !== 0) {
  console.error(stderr.trim().split('\n').slice(-5).join('\n'));
  process.exitCode = 1;
}
