/** What a node finds out before its first mount: from a real `mkfs.gfs2`, and about the lock network. */
import { execFileSync } from 'node:child_process';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { socketAddress } from '../../../src/volume/gfs2/dlm.ts';
import { detoursTo, stalledIn } from '../../../src/volume/gfs2/lock-network.ts';
import { checkFormat } from '../../../src/volume/gfs2/preflight.ts';
import { GFS2 } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch } from '../../tools/scratch.ts';

provide(GFS2);

it('finds an empty disk, a foreign lock table and missing journals', async () => {
  const directory = scratch('holdfast-gfs2-');
  const disk = join(directory, 'disk');
  writeFileSync(disk, '');
  truncateSync(disk, 128 * 2 ** 20);
  const format = (protocol: string) =>
    execFileSync('mkfs.gfs2', ['-OK', '-p', protocol, '-t', 'shop:data', '-j2', '-J8', disk]);
  const problem = (table: string, journals: number) =>
    checkFormat(disk, { table, journals }).catch(({ code }) => code);
  expect(await problem('shop:data', 2)).toBe('VOLUME_NOT_FORMATTED');
  format('lock_dlm');
  expect(await problem('shop:data', 2)).toBeUndefined();
  expect(await problem('shop:data', 3)).toBe('VOLUME_JOURNALS_MISSING');
  expect(await problem('bank:data', 2)).toBe('VOLUME_LOCK_TABLE_WRONG');
  format('lock_nolock');
  expect(await problem('shop:data', 2)).toBe('VOLUME_LOCK_TABLE_WRONG');
});

it('a detour takes a living interconnect of the same address family', () => {
  const addresses = { a: '192.0.2.2:7400', six: '[2001:db8::2]:7400', b: '198.51.100.2:7400' };
  const over = (...living: string[]) =>
    detoursTo([{ node: 'two', number: 2, epoch: 1, addresses }], 'a', (_, name) =>
      living.includes(name),
    );
  expect(over('a', 'b')).toEqual({});
  expect(over('six', 'b')).toEqual({ '192.0.2.2': '198.51.100.2' });
  expect(over('six')).toEqual({});
});

it('writes addresses as sockaddr_in and sockaddr_in6', () => {
  expect(socketAddress('192.0.2.1').toString('hex')).toMatch(/^02000000c00002010{240}$/);
  expect(socketAddress('2001:db8::1').toString('hex')).toMatch(/^0a0{14}20010db80{23}10{208}$/);
});

it('finds the hosts that leave lock traffic unanswered', () => {
  const sockets = [
    'ESTAB    0 0  192.0.2.1:21064 192.0.2.2:40000',
    'ESTAB    0 88 192.0.2.1:40000 192.0.2.3:21064 timer:(on,380ms,1)',
    'ESTAB    0 88 192.0.2.1:40000 192.0.2.4:21064 timer:(on,2.900ms,4)',
    'ESTAB    0 88 [2001:db8::1]:40000 [2001:db8::5]:21064  timer:(persist,1min2sec,9)',
    'SYN-SENT 0 1  192.0.2.1:40000 192.0.2.6:21064 timer:(on,,1)',
    'FIN-WAIT-1 0 1 192.0.2.1:40000 192.0.2.7:21064 timer:(on,12sec,6)',
  ];
  expect(stalledIn(sockets.join('\n'))).toEqual(['192.0.2.4', '2001:db8::5', '192.0.2.6']);
});
