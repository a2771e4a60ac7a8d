/**
 * The Debian package: the files of `layout.ts`, and those of `debian/`.
 *
 * Reference: deb(5), Debian Policy §6 (maintainer scripts), dpkg-deb(1).
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import { MAINTAINER } from './changelog.ts';
import { copy, layOut, layOutWitness, type PackageOptions, setModes } from './layout.ts';
import { ARCHITECTURES, INSTALLED } from './native.ts';

const ZSH = 'usr/share/zsh/vendor-completions';
/** Settings for other programs. dpkg keeps an administrator's changes to them. */
const CONFFILES = {
  'needrestart.conf': '/etc/needrestart/conf.d/holdfast.conf',
  'unattended-upgrades.conf': '/etc/apt/apt.conf.d/90holdfast',
};

/**
 * Not `Depends`, with which `dpkg --install` would unpack a Node that cannot start, and fail only afterwards.
 * The running daemon needs that Node for its guardian, and for its own next start.
 */
const NODE_NEEDS = 'Pre-Depends: libc6 (>= 2.28), libatomic1, libstdc++6';

const HOLDFAST = {
  name: 'holdfast',
  layOut,
  scripts: ['debian/preinst', 'debian/postinst', 'debian/prerm', 'debian/postrm'],
  fields: [
    NODE_NEEDS,
    'Depends: e2fsprogs, libnftables1, mount, openssl',
    'Recommends: iproute2, nftables',
    'Suggests: xfsprogs, gfs2-utils, lvm2, cryptsetup-bin, multipath-tools, open-iscsi, dmsetup, qemu-utils',
    'Description: high-availability failover cluster',
    ' Keeps disks, addresses and applications running on one of several nodes. Disks',
    ' are owned by SCSI-3 persistent reservations, so a node that is frozen or cut',
    ' off cannot write any more. Agreement is by Raft over encrypted interconnects.',
    ' .',
    ' Without shared storage, it mirrors two local disks. That needs the packages',
    ' dmsetup and qemu-utils.',
  ],
};
type Content = typeof HOLDFAST;

const WITNESS: Content = {
  name: 'holdfast-witness',
  layOut: layOutWitness,
  scripts: ['witness/postinst', 'witness/prerm', 'witness/postrm'],
  fields: [
    NODE_NEEDS,
    'Description: third voter for Holdfast clusters of two servers',
    ' One small process votes for hundreds of clusters. It holds none of their data.',
  ],
};

export const buildWitnessDeb = (options: PackageOptions) => buildDeb(options, WITNESS);

/** Answers the path of the package. */
export async function buildDeb(options: PackageOptions, content = HOLDFAST): Promise<string> {
  const { version, outDirectory, compression = 6, native = INSTALLED } = options;
  const stage = mkdtempSync(join(tmpdir(), 'holdfast-deb-'));
  try {
    await content.layOut(stage, version, native, ZSH);
    copy(
      'config/package/debian/lintian-overrides',
      join(stage, 'usr/share/lintian/overrides', content.name),
    );
    copy(
      'config/package/debian/copyright',
      join(stage, 'usr/share/doc', content.name, 'copyright'),
    );
    const architecture = ARCHITECTURES[native.architecture].deb;
    writeControl(stage, content, version, architecture);
    setModes(stage);
    const path = join(outDirectory, `${content.name}_${version}_${architecture}.deb`);
    mkdirSync(outDirectory, { recursive: true });
    // gzip: half the time of the default, and every dpkg reads it.
    const how = ['--root-owner-group', '-Zgzip', `-z${compression}`];
    execFileSync('dpkg-deb', [...how, '--build', stage, path], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    return path;
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

function writeControl(
  stage: string,
  { name, fields, scripts }: Content,
  version: string,
  architecture: string,
): void {
  const files = filesOf(stage);
  const bytes = files.reduce((total, path) => total + statSync(path).size, 0);
  const control = [
    `Package: ${name}`,
    `Version: ${version}`,
    `Architecture: ${architecture}`,
    `Maintainer: ${MAINTAINER}`,
    `Installed-Size: ${Math.ceil(bytes / 1_024)}`,
    'Section: admin',
    'Priority: optional',
    ...fields,
    '',
  ];
  const debian = join(stage, 'DEBIAN');
  mkdirSync(debian);
  writeFileSync(join(debian, 'control'), control.join('\n'));
  const sums = files.map((path) => {
    const sum = createHash('md5').update(readFileSync(path)).digest('hex');
    return `${sum}  ${relative(stage, path)}\n`;
  });
  writeFileSync(join(debian, 'md5sums'), sums.join(''));
  if (name === HOLDFAST.name) {
    for (const [file, path] of Object.entries(CONFFILES))
      copy(`config/package/debian/${file}`, join(stage, path));
    writeFileSync(join(debian, 'conffiles'), `${Object.values(CONFFILES).join('\n')}\n`);
  }
  for (const script of scripts) copy(`config/package/${script}`, join(debian, basename(script)));
}

function filesOf(directory: string): readonly string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return filesOf(path);
    return entry.isFile() ? [path] : [];
  });
}
