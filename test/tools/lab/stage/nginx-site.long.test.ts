/** Moves a site of Debian's nginx in by docs/configure/recipes.md: with an upstream, a map, several hosts and TLS. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { CURL, NGINX } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { follow, loseOwner, MOST_DELAY_MS, SOON, timeMove } from './runbook.ts';
import { Stage } from './stage.ts';

const IP = floatingAddress(0);
const SITE = `upstream backend { server 127.0.0.1:8080; }
map $host $greeting { default hello; api.example ahoy; }
server { listen 127.0.0.1:8080; return 200 "backend for $host"; }
server {
  listen 80; server_name api.example;
  location / { include proxy_params; proxy_pass http://backend; add_header Greeting $greeting; }
}
server {
  listen 80; listen 443 ssl; server_name shop.example; root /var/www/shop; access_log /var/log/nginx/shop.log;
  ssl_certificate /etc/nginx/shop.crt; ssl_certificate_key /etc/nginx/shop.key;
}
`;

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ needs: { ...NGINX, ...CURL } });
  return () => stage.close();
});

const issue = (directory: string, name: string) =>
  `cd ${directory}; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=${name} -keyout shop.key -out shop.crt`;
const curl = (host: string, more: string) =>
  `curl -sS --noproxy '*' --connect-to ${host}::${IP}: ${more}`;
const certificate = () =>
  stage.client(`${curl('shop.example', '-kv https://shop.example/')} 2>&1 | grep subject:`);

async function expectAllHosts(): Promise<void> {
  expect(await stage.client(curl('shop.example', 'http://shop.example/'))).toBe('the shop');
  expect(await stage.client(curl('api.example', '-i http://api.example/'))).toMatch(
    /Greeting: ahoy.*backend for api.example/s,
  );
  expect(await stage.client(curl('other.example', 'http://other.example/'))).toContain(
    'Welcome to nginx',
  );
}

it('the site moves in, and serves all its hosts without a warning', async () => {
  const group = await stage.serviceGroup('shop', 0, { type: 'nginx' });
  const { share } = stage.lab.guest(1);
  writeFileSync(
    join(share, 'shop.yaml'),
    stringify({ groups: [{ ...group, resources: group.resources.slice(0, -1) }] }),
  );
  writeFileSync(join(share, 'site'), SITE);
  await stage.ok(
    1,
    `set -e; holdfast apply -f /lab/shop.yaml; ${issue('/etc/nginx', 'first')}
    cp /lab/site sites-available/shop; ln -s /etc/nginx/sites-available/shop sites-enabled
    mkdir /var/www/shop; echo the shop > /var/www/shop/index.html; nginx`,
  );
  await follow(
    stage,
    'Migrate nginx',
    (text) =>
      `cd /lab; ${text.replace(/^systemctl.*/, 'nginx -s stop; while [ -e /run/nginx.pid ]; do :; done')}`,
  );
  await stage.ok(1, 'rm -r /etc/nginx /var/www');
  await expectAllHosts();
  await stage.ok(1, 'holdfast restart shop nginx');
  expect(await stage.ok(2, 'holdfast status')).not.toMatch(/degraded|SERVICE_/);
});

it('a reload on any node renews the certificate and reopens a rotated log', async () => {
  const pid = () => stage.ok(1, 'cat /run/holdfast.shop/nginx/pid');
  const before = await pid();
  expect(await certificate()).toContain('first');
  await stage.ok(
    1,
    `${issue('/srv/shop/nginx', 'second')}; mv /var/log/nginx/shop.log /var/log/nginx/shop.log.1`,
  );
  await stage.ok(3, 'holdfast reload shop nginx');
  await expect.poll(certificate, SOON).toContain('second');
  await expect.poll(() => stage.ok(1, 'cat /var/log/nginx/shop.log'), SOON).toContain('GET /');
  expect(await pid()).toBe(before);
});

it('a slow download does not hold a move up', async () => {
  const plainMs = await timeMove(stage, 'shop', 2);
  await stage.ok(2, 'truncate -s 1G /srv/shop/nginx/www/shop/large');
  await stage.ok(
    0,
    `setsid -f ${curl('shop.example', '--limit-rate 1K -o /tmp/large http://shop.example/large')} > /dev/null 2>&1`,
  );
  await expect.poll(async () => (await stage.run(0, 'test -s /tmp/large')).status, SOON).toBe(0);
  const tookMs = await timeMove(stage, 'shop', 3);
  console.log(
    `a move took ${plainMs.toFixed()} ms, and ${tookMs.toFixed()} ms with a slow download`,
  );
  expect(tookMs).toBeLessThan(plainMs + MOST_DELAY_MS);
});

it('the next owner after a power loss has all hosts and the new certificate', async () => {
  await loseOwner(stage, 'shop');
  await expectAllHosts();
  expect(await certificate()).toContain('second');
});
