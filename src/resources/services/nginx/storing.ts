/**
 * Whether nginx stores what its clients send. It never syncs a file, so it then needs the mount option `sync`. Pure.
 *
 * nginx's own modules keep a request beyond its answer only for two directives. Any other module may do anything, so it
 * counts unless it is known to store nothing. A cache and `proxy_store` hold only copies of what a backend has.
 *
 * Reference: nginx's manual, ngx_http_dav_module and `client_body_in_file_only`.
 */
import { basename } from 'node:path';
import type { UnsyncedSetting } from '../port.ts';
import { directivesIn } from './places.ts';

/** For each directive, the values with which it stores nothing. */
const STORING = new Map([
  ['dav_methods', ['off']],
  ['client_body_in_file_only', ['off', 'clean']],
]);

/** These only route, admit, count or change requests and answers. `dav_ext` depends on `dav_methods`. */
const HARMLESS_MODULES = `acme auth brotli cache_purge dav_ext devel_kit echo fancyindex filter geoip2? headers_more
  mail modsecurity naxsi ndk otel set_misc stream_module upstream_fair vhost_traffic_status vts zstd`;
const HARMLESS_MODULE = new RegExp(`(^|_)(${HARMLESS_MODULES.replace(/\s+/g, '|')})(_|\\b)`);

/**
 * Names the directive or the module, or returns null.
 *
 * @param dump what `nginx -T` prints
 * @param builtIn the modules that were compiled in, and may run foreign code
 */
export function storingSetting(dump: string, builtIn: readonly string[]): UnsyncedSetting | null {
  const modules = [...builtIn];
  for (const { words } of directivesIn(dump)) {
    const [name = '', ...values] = words;
    if (name === 'load_module') modules.push(...values);
    const harmless = STORING.get(name);
    if (harmless && values.some((value) => !harmless.includes(value.toLowerCase())))
      return { kind: 'directive', name };
  }
  const unknown = modules
    .map((path) => basename(path))
    .find((name) => !HARMLESS_MODULE.test(name.toLowerCase().replaceAll('-', '_')));
  return unknown === undefined ? null : { kind: 'module', name: unknown };
}

/** The modules of other makers, and Perl. @param version what `nginx -V` prints */
export function foreignModulesIn(version: string): readonly string[] {
  const found = version.matchAll(/ --(?:add-module='?([^\s']+)|with-(http_perl_module)(?!=))/g);
  return [...found].map(([, added, perl]) => added ?? perl ?? '');
}
