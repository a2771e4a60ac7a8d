/** Which files are compared, and when two of them count as equal. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ExpectedData } from '../../../src/cluster/service-data.ts';
import { Blinding } from '../../../src/resources/local-files/blinding.ts';
import { judgeFiles } from '../../../src/resources/local-files/difference.ts';
import { Fingerprints } from '../../../src/resources/local-files/fingerprints.ts';
import { type Listing, listingOf } from '../../../src/resources/local-files/listing.ts';
import { filesOf, parseState } from '../../../src/resources/programs/systemd/unit-state.ts';
import { resource } from '../../cluster/a-cluster.ts';

function aMachine() {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-files-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  const fingerprints = new Fingerprints();
  return {
    at,
    write(path: string, text: string) {
      mkdirSync(dirname(at(path)), { recursive: true });
      writeFileSync(at(path), text);
    },
    read: ({ paths = [], environments = [], ofServices = [], except = [] }: Partial<Listing>) =>
      fingerprints.read({
        paths: paths.map(at),
        environments: environments.map(at),
        ofServices: ofServices.map(at),
        except: except.map(at),
      }),
  };
}

describe('the listing', () => {
  const listing = (...resources: ReturnType<typeof resource>[]) =>
    listingOf(
      { revision: 1, definition: { group: 'web', preferred: [], resources } },
      ['/agent'],
      ['/srv/web'],
    );

  it('has what a service only reads, but no file of a package', () => {
    const file = (name: string, rights: string) =>
      ({ kind: 'file', name, rights, of: '' }) as const;
    const needs = [
      file('/etc/keys.txt', 'r'),
      file('/var/log/db.log', 'w'),
      file('/bin/cp', 'rx'),
      file('/usr/local/bin/archive', 'rx'),
    ];
    const expected = { kind: 'recorded', record: { needs } } as unknown as ExpectedData;
    const serviceData = [{ resource: 'db', type: 'mariadb', expected }];
    const definition = { group: 'web', preferred: [], resources: [] };
    expect(listingOf({ revision: 1, definition, serviceData }, [], []).paths).toEqual([
      '/etc/keys.txt',
      '/usr/local/bin/archive',
    ]);
  });

  it('has the environment file, the key, what the agents name, and `files`', () => {
    const app = { ...resource('app', 'application'), parameters: { 'environment-file': '/env' } };
    const luks = { ...resource('luks', 'luks'), parameters: { 'key-file': '/key' } };
    expect(listing(luks, { ...app, files: ['/etc/app', '!/etc/app/own'] })).toEqual({
      paths: ['/env', '/key', '/agent', '/etc/app'],
      environments: ['/env'],
      ofServices: [],
      except: ['/srv/web', '/etc/app/own'],
    });
  });

  it('leaves out a file that is named for each node', () => {
    const parameters = { 'environment-file@node1': '/env', 'environment-file@node2': '/env' };
    expect(listing({ ...resource('app', 'application'), parameters }).paths).toEqual(['/agent']);
  });

  it("has a unit's file, its drop-ins and its environment files", () => {
    const shown = [
      'EnvironmentFiles=/etc/default/shop (ignore_errors=yes)',
      'EnvironmentFiles=/etc/shop two.env (ignore_errors=no)',
      'FragmentPath=/lib/systemd/system/shop.service',
      'DropInPaths=/etc/shop.service.d/a.conf "/etc/shop.service.d/b c.conf"',
    ];
    expect(filesOf(parseState(shown.join('\n')))).toEqual([
      '/lib/systemd/system/shop.service',
      '/etc/shop.service.d/a.conf',
      '/etc/shop.service.d/b c.conf',
      '/etc/default/shop',
      '/etc/shop two.env',
    ]);
  });
});

describe('the fingerprints', () => {
  it('cover a directory, but no exception, nothing missing, and no link into an exception', async () => {
    const { at, write, read } = aMachine();
    for (const path of ['etc/a', 'etc/sub/b', 'etc/own', 'srv/data']) write(path, path);
    symlinkSync(at('srv/data'), at('etc/data'));
    const { files } = await read({ paths: ['etc/', 'gone'], except: ['etc/own', 'srv/'] });
    expect(files.map(({ path }) => path)).toEqual([at('etc/a'), at('etc/sub/b')]);
  });

  it('count only the variables of an environment file', async () => {
    const { write, read } = aMachine();
    const digestOf = async (text: string, environments = ['env']) => {
      write('env', text);
      return (await read({ paths: ['env'], environments })).files[0]?.digest;
    };
    const clean = await digestOf('A=1\nB=2\n');
    expect(await digestOf('\uFEFF# new\r\nB="2"\r\nA=1')).toBe(clean);
    expect(await digestOf('A=1\nB=33\n')).not.toBe(clean);
    expect(await digestOf('B=2\nA=1\n', [])).not.toBe(await digestOf('A=1\nB=2\n\n', []));
  });

  it("leave out a service's TLS files, unless `files` names them", async () => {
    const { at, write, read } = aMachine();
    write('tls.crt', '# the shop\n-----BEGIN CERTIFICATE-----\n');
    write('placeholder', '');
    write('table-keys', '1;a7addd9adea9978f\n');
    const paths = ['placeholder', 'table-keys', 'tls.crt'];
    expect((await read({ paths, ofServices: paths })).files).toMatchObject([
      { path: at('table-keys') },
    ]);
    expect((await read({ paths })).files).toHaveLength(3);
  });

  it('end at a link that leads in a circle, and say where', async () => {
    const { at, write, read } = aMachine();
    write('etc/a', 'a');
    symlinkSync(at('etc'), at('etc/again'));
    expect((await read({ paths: ['etc'] })).unread).toContain('again/again');
  });
});

describe('blinding', () => {
  const [standby, owner] = [new Blinding(), new Blinding()];
  const areEqual = (here: string, there: string) =>
    owner.reblind(standby.blind('/env', here)) === standby.reblind(owner.blind('/env', there));

  it('tells equal digests from different ones', () => {
    for (const digest of ['a', 'b', 'c', 'd', 'e', 'f'])
      expect([areEqual(digest, digest), areEqual(digest, 'z')]).toEqual([true, false]);
  });

  it('sends nothing that the receiver could compute from a right guess', () => {
    expect(owner.blind('/env', 'a')).not.toBe(standby.blind('/env', 'a'));
    expect(owner.blind('/env', 'a')).not.toBe(owner.blind('/other', 'a'));
  });
});

describe('a difference', () => {
  const file = (path: string, point: string, builtMs?: number) => ({
    path,
    point,
    ...(builtMs && { builtMs }),
  });

  it.each([
    [[file('/a', '1')], [file('/a', '1')], null, ''],
    [[file('/a', '2')], [file('/a', '1')], 'FILES_DIFFER', '/a differs from the one on n1'],
    [[], [file('/a', '1')], 'FILES_DIFFER', '/a is missing, but n1 has it'],
    [[file('/a', '1')], [], 'FILES_DIFFER', '/a does not exist on n1'],
    [[file('/u', '2', 6)], [file('/u', '1', 5)], 'FILES_NEWER', '/u is newer than the one on n1'],
    [[file('/u', '2', 4)], [file('/u', '1', 5)], 'FILES_DIFFER', '/u differs from the one on n1'],
    [
      [file('/u', '2', 6), file('/z', '2')],
      [file('/u', '1', 5), file('/z', '1')],
      'FILES_DIFFER',
      '/z differs from the one on n1; 1 more file differs',
    ],
  ])('between %j and %j is %s', (own, theirs, code, detail) => {
    expect(judgeFiles(own, theirs, 'n1')).toEqual({ status: 0, code, detail });
  });
});
