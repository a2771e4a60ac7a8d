/** Which settings make nginx store what its clients send. */
import { expect, it } from 'vitest';
import { foreignModulesIn, storingSetting } from '../../../src/resources/services/nginx/storing.ts';

const directive = (name: string) => ({ kind: 'directive', name });
const module = (name: string) => ({ kind: 'module', name });
const loading = (...names: readonly string[]) =>
  names.map((name) => `load_module modules/ngx_${name}_module.so;\n`).join('');

it.each([
  'location / { proxy_pass http://shop; client_max_body_size 1g; proxy_store on; }',
  '# dav_methods PUT;\nadd_header Note "dav_methods PUT;";',
  'dav_methods "OFF"; client_body_in_file_only clean;',
  loading('http_geoip2', 'http_image_filter', 'http_dav_ext', 'http_auth_pam', 'stream', 'mail'),
])('nginx stores nothing with %j', (dump) => {
  expect(storingSetting(dump, [])).toBeNull();
});

it.each([
  ['dav_methods off; location /a/ {\r\n\tdav_methods\r\n  PUT;\r\n}', directive('dav_methods')],
  ['"dav_methods" off DELETE;', directive('dav_methods')],
  ['client_body_in_file_only on;', directive('client_body_in_file_only')],
  [loading('stream', 'stream_js'), module('ngx_stream_js_module.so')],
  [loading('http_authoring'), module('ngx_http_authoring_module.so')],
])('it may store uploads with %j', (dump, cause) => {
  expect(storingSetting(dump, [])).toEqual(cause);
});

it.each([
  ['--with-http_dav_module --with-http_perl_module=dynamic --add-dynamic-module=/lua', null],
  ['--add-module=../headers-more-nginx-module-0.37 --add-module=../ngx_brotli', null],
  ['--add-module=../ngx_lua-0.10.27', module('ngx_lua-0.10.27')],
  ['--with-http_perl_module --with-debug', module('http_perl_module')],
])('a build with %s is judged by its modules', (options, cause) => {
  expect(storingSetting('', foreignModulesIn(`configure arguments: ${options}`))).toEqual(cause);
});
