/** Which rules admit a client of another machine, and which ports a server's settings name. */
import { describe, expect, it } from 'vitest';
import { packResources, unpackResource } from '../../../src/daemon/owner/resource-report.ts';
import { portsOf } from '../../../src/resources/services/nginx/changes.ts';
import { lockout as ofNginx } from '../../../src/resources/services/nginx/lockout.ts';
import { lockout as ofMail } from '../../../src/resources/services/opensmtpd/settings.ts';
import { admittingRules, rulesIn } from '../../../src/resources/services/postgresql/login-rules.ts';
import { lockout as ofSamba } from '../../../src/resources/services/samba/settings.ts';

const IPS = ['192.0.2.10'];

it.each([
  ['host all all 10.0.0.0/8 scram-sha-256', true],
  ['hostssl shop app 10.0.0.7 255.255.255.255 cert', true],
  ['host all all .example.org md5', true],
  ['host all all 192.0.2.10/32 md5', true],
  ['host all all samenet md5\nhost all all all reject', true],
  ['hostnossl all all 0.0.0.0/0 reject\nhost all all all md5', true],
  ['host all postgres all reject\nhost all all all md5', true],
  ['include more\nhost all all all reject\nhost all all all md5', true],
  ['local all all peer\nhost all all 127.0.0.1/32 md5\nhost all all ::1/128 md5', false],
  ['host all all 127.0.0.0 255.0.0.0 md5\nhost all all samehost md5', false],
  ['host replication all all md5', false],
  ['host all all ::/0 md5', false],
  ['host all all 0.0.0.0/0 reject\nhost all all 10.0.0.0/8 md5', false],
])('pg_hba.conf with %j admits another machine: %s', (text, admits) => {
  expect(admittingRules(rulesIn(text), IPS).length > 0).toBe(admits);
});

it.each([
  ['http { server { location ~ /\\. { deny all; } } }', true],
  ['http { server { allow 10.0.0.0/8; deny all; } }', true],
  ['http { server { deny all; } server { } }', true],
  ['http { server { satisfy any; auth_basic on; deny all; } }', true],
  ['http { deny all; server { location /open { deny 10.0.0.1; } } }', true],
  ['http { server { allow 127.0.0.1; deny all; } }', false],
  ['http { deny all; server { } }', false],
])('nginx with %j admits another machine: %s', (dump, admits) => {
  expect(ofNginx(dump, IPS, false) === null).toBe(admits);
});

it.each([
  ['', true],
  ['hosts allow = 127. 10.0.0.', true],
  ['hosts deny = 10.0.0.5', true],
  ['hosts allow = 127.0.0.1\n\thosts deny = 10.0.0.5', true],
  ['hosts deny = ALL EXCEPT 10.0.0.', true],
  ['hosts allow = 127. localhost', false],
  ['hosts deny = ALL', false],
])('Samba with %j admits another machine: %s', (lines, admits) => {
  expect(ofSamba(`[global]\n\t${lines}\n`, IPS) === null).toBe(admits);
});

it.each([
  ['match from any for local action "keep"', true],
  ['match from src <office> for any action "out"', true],
  ['match from auth for any action "out"', true],
  ['match !from local for local action "keep"', true],
  ['match for local action "keep"\nmatch from local for any action "out"', false],
  ['match from any for any reject', false],
])('OpenSMTPD with %j admits another machine: %s', (rules, admits) => {
  expect(ofMail(rules, IPS) === null).toBe(admits);
});

it.each([
  ['8080', [8080]],
  ['*:443 ssl', [443]],
  ['[::]:81', [81]],
  ['192.0.2.10', [80]],
  ['www.example.org:82', [82]],
  ['127.0.0.1:80', []],
  ['unix:/run/web.sock', []],
])('"listen %s" gives the floating address the ports %j', (place, ports) => {
  expect(portsOf(`listen ${place};`, IPS)).toEqual(ports);
});

describe('in a heartbeat, a pending restart', () => {
  const started = { state: 'started', code: null };
  const pending = { ...started, pendingRestart: 'changed: port' };
  const second = (...resources: Parameters<typeof packResources>[0]) =>
    unpackResource({ state: 'serving', ...packResources(resources) } as never, 1);

  it('leaves its resource started', () => {
    const code = 'SERVICE_RESTART_PENDING';
    expect(second(started, pending)).toEqual({ state: 'started', code, detail: 'changed: port' });
  });

  it('hides no warning', () => {
    const full = { state: 'degraded', code: 'FILESYSTEM_FILLING', warning: '91 % used' };
    expect(second(pending, full)).toMatchObject({ code: full.code, detail: full.warning });
  });
});
