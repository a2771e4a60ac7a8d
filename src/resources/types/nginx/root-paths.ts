/**
 * Protects the paths on which nginx acts as root. nginx needs root even to check its settings, because only root may
 * be able to read a TLS key. And that check is no dry run: like a start or a reload, it creates the logs and sockets,
 * and gives the directories for temporary files to the workers' user. So Holdfast first reads the settings itself.
 *
 * Reference: ngx_init_cycle and ngx_create_paths in nginx's src/core.
 */
import {
  type CreatedPath,
  exposedParent,
  requireSafeToCreate,
} from '../../service/created-paths.ts';
import { readProtectedSettings } from '../../service/includes.ts';
import type { Site } from '../../service/port.ts';
import type { Setup } from '../../service/setup.ts';
import { type Build, buildIn, createdIn, includesIn } from './places.ts';

/**
 * Call this before each run of nginx. The caller can only warn about `Build.errorLogs`, because no setting moves them.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED
 */
export async function protectRootPaths(site: Site, setup: Setup): Promise<Build> {
  const [{ stderr }, texts] = await Promise.all([
    setup.ask('nginx', '-V'),
    readProtectedSettings(`${site.run}/nginx.conf`, (text) => includesIn(text, site.run), setup),
  ]);
  const build = buildIn(stderr);
  await requireSafeToCreate(
    texts.flatMap((text) => createdIn(text, build.prefix)),
    setup,
  );
  const [main = ''] = texts;
  const inUse = build.temporary.filter(({ origin }) => !main.includes(`${origin} `));
  await replaceExposedDefaults(inUse, main, site, setup);
  return build;
}

/**
 * Red Hat's package gives the parent of the default directories to the workers' user. This is no part of `configure`,
 * because the monitor also meets main files that an older Holdfast has written.
 */
async function replaceExposedDefaults(
  defaults: readonly CreatedPath[],
  main: string,
  { run, cache }: Site,
  setup: Setup,
): Promise<void> {
  // No name of a resource has a plus, so no database has ever owned this directory.
  const parent = `${cache}+temporary`;
  const lines: string[] = [];
  for (const { path, origin } of defaults) {
    const exposed = await setup.wait(exposedParent(path).catch(() => path));
    if (exposed !== null) lines.push(`  ${origin} ${parent}/${origin};\n`);
  }
  if (lines.length === 0) return;
  await setup.run('install', '-d', parent);
  await setup.generate(`${run}/nginx.conf`, main.replace('http {\n', `http {\n${lines.join('')}`));
}
