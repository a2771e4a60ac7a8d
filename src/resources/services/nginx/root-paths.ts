/**
 * Protects the paths on which nginx acts as root. nginx needs root even to check its settings, because only root may
 * be able to read a TLS key. And that check is no dry run: like a start or a reload, it creates the logs and sockets,
 * and gives the directories for temporary files to the workers' user. So Holdfast first reads the settings itself.
 *
 * Reference: ngx_init_cycle and ngx_create_paths in nginx's src/core.
 */
import { dirname } from 'node:path';
import { requireProtected } from '../../../linux/host/trusted-path.ts';
import { type CreatedPath, exposedParent, requireSafeToCreate } from '../created-paths.ts';
import { readProtectedSettings } from '../includes.ts';
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { generatedFileOf, ownFileOf } from './own-configuration.ts';
import {
  type Build,
  buildIn,
  createdIn,
  includesIn,
  modulesIn,
  namesInHttpBlock,
} from './places.ts';
import { foreignModulesIn } from './storing.ts';

/**
 * Call this before each run of nginx. The caller can only warn about `Build.errorLogs`, because no setting moves them.
 *
 * @throws HoldfastError PATH_NOT_TRUSTED
 */
export async function protectRootPaths(
  site: Site,
  setup: Setup,
  { isOwn }: { readonly isOwn: boolean },
): Promise<WholeBuild> {
  const file = isOwn ? ownFileOf(site) : generatedFileOf(site);
  const [build, texts] = await Promise.all([
    buildOf(site, setup),
    readProtectedSettings(file, (text) => includesIn(text, dirname(file)), setup),
  ]);
  await requireSafeToCreate(
    texts.flatMap((text) => createdIn(text, build.prefix)),
    setup,
  );
  for (const module of texts.flatMap((text) => modulesIn(text, build.prefix)))
    await setup.wait(requireProtected(module));
  const [main = ''] = texts;
  const replaced = namesInHttpBlock(main);
  const inUse = build.temporary.filter(({ origin }) => !replaced.includes(origin));
  if (isOwn) await requireSafeToCreate(inUse, setup);
  else await replaceExposedDefaults(inUse, main, site, setup);
  return build;
}

type WholeBuild = Build & { readonly foreignModules: readonly string[] };

export async function buildOf({ server }: Site, setup: Setup): Promise<WholeBuild> {
  const { stderr: version } = await setup.ask(server.path, '-V');
  return { ...buildIn(version), foreignModules: foreignModulesIn(version) };
}

/**
 * Red Hat's package gives the parent of the default directories to the workers' user. This is no part of `configure`,
 * because the monitor also meets main files that an older Holdfast has written.
 */
async function replaceExposedDefaults(
  defaults: readonly CreatedPath[],
  main: string,
  site: Site,
  setup: Setup,
): Promise<void> {
  // No name of a resource has a plus, so no database has ever owned this directory.
  const parent = `${site.cache}+temporary`;
  const lines: string[] = [];
  for (const { path, origin } of defaults) {
    const exposed = await setup.wait(exposedParent(path).catch(() => path));
    if (exposed !== null) lines.push(`  ${origin} ${parent}/${origin};\n`);
  }
  if (lines.length === 0) return;
  await setup.run('install', '-d', parent);
  await setup.generate(
    generatedFileOf(site),
    main.replace('http {\n', `http {\n${lines.join('')}`),
  );
}
