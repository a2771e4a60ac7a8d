/** The RPM packages: the files of `layout.ts`, packed by rpmbuild(8). */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from './bundle.ts';
import { copy, layOut, layOutWitness, type PackageOptions, setModes } from './layout.ts';
import { ARCHITECTURES, INSTALLED } from './native.ts';

const ZSH = 'usr/share/zsh/site-functions';

const HOLDFAST = { name: 'holdfast', spec: 'holdfast.spec', layOut };
const WITNESS = {
  name: 'holdfast-witness',
  spec: 'witness/holdfast-witness.spec',
  layOut: layOutWitness,
};

export const buildWitnessRpm = (options: PackageOptions) => buildRpm(options, WITNESS);

/** Returns the path of the package. */
export async function buildRpm(options: PackageOptions, content = HOLDFAST): Promise<string> {
  const { version, outDirectory, compression = 6, native = INSTALLED } = options;
  const top = mkdtempSync(join(tmpdir(), 'holdfast-rpm-'));
  try {
    const stage = join(top, 'stage');
    await content.layOut(stage, version, native, ZSH);
    copy('LICENSE', join(stage, 'usr/share/licenses', content.name, 'LICENSE'));
    setModes(stage);
    const architecture = ARCHITECTURES[native.architecture].rpm;
    const name = `${content.name}-${version}-1.${architecture}.rpm`;
    const macros = {
      holdfast_version: version.replaceAll('-', '~'),
      holdfast_stage: stage,
      _topdir: top,
      _dbpath: join(top, 'database'),
      _rpmdir: outDirectory,
      _rpmfilename: name,
      _binary_payload: `w${compression}.gzdio`,
      _buildhost: 'localhost',
      // rpmbuild must not change the files.
      __os_install_post: '%{nil}',
      debug_package: '%{nil}',
      _build_id_links: 'none',
    };
    const defines = Object.entries(macros).flatMap((macro) => ['--define', macro.join(' ')]);
    mkdirSync(outDirectory, { recursive: true });
    const spec = join(root, 'config/package', content.spec);
    const target = `--target=${architecture}-linux`;
    execFileSync('rpmbuild', ['-bb', '--quiet', target, ...defines, spec], { stdio: 'pipe' });
    return join(outDirectory, name);
  } finally {
    rmSync(top, { recursive: true, force: true });
  }
}
