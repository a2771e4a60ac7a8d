/** The decisions of the acceptance script. `fake-ssh.sh` plays the machines, so no command reaches a disk. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';
import { suiteScratch } from '../scratch.ts';

const MACHINES = ['a=/dev/vdb', 'b=/dev/disk/by-path/pci-0000:00:05.0', 'w'];
const CHANGES = /install|wipefs|dd |cat >|holdfast (init|join)|sysrq/;
const denial = (serial: number) =>
  `type=AVC msg=audit(1.0:${serial}): avc:  denied  { execmem } for comm="node"\n`;

/** The packages, and the answers of three Debian machines on which all goes well. */
const FILES = {
  'holdfast_1_amd64.deb': 'the deb\n',
  'holdfast-witness_1_amd64.deb': 'the deb of the witness\n',
  'holdfast-1-1.x86_64.rpm': 'the rpm\n',
  'holdfast-witness-1-1.x86_64.rpm': 'the rpm of the witness\n',
  commands: '',
  'a.installer': '/usr/bin/apt-get',
  'b.installer': '/usr/bin/apt-get',
  'w.installer': '/usr/bin/apt-get',
  'a.address': '192.0.2.1',
  'b.address': '192.0.2.2',
  'w.address': '192.0.2.3',
  'w.secret': 'the secret\n',
  'a.output': 'the token\n',
  'a.acknowledged': '8\n9\n10\n',
  // The last write was stored, but its acknowledgement did not leave the machine.
  'b.stored': '8\n9\n10\n11\n',
};

const place = suiteScratch('holdfast-acceptance-');

function run(files: Record<string, string> = {}, { input = 'erase\n', argv = MACHINES } = {}) {
  const directory = mkdtempSync(join(place, 'machines-'));
  for (const [name, text] of Object.entries({ ...FILES, ...files }))
    writeFileSync(join(directory, name), text);
  symlinkSync(join(import.meta.dirname, 'fake-ssh.sh'), join(directory, 'ssh'));
  const script = join(import.meta.dirname, 'acceptance.sh');
  const { status, stdout, stderr } = spawnSync(script, ['--packages', directory, ...argv], {
    input,
    encoding: 'utf8',
    env: { ...process.env, MACHINES: directory, PATH: `${directory}:${process.env['PATH']}` },
    timeout: 25_000,
  });
  const read = (name: string) => readFileSync(join(directory, name), 'utf8');
  return { status, output: stdout + stderr, commands: read('commands'), read };
}

describe('before it changes a machine', () => {
  it.each(['', '\n', 'y\n'])('it names the disks, and does not take %j for consent', (input) => {
    const { status, output, commands } = run({}, { input });
    expect(output).toContain('ERASES /dev/vdb of a and /dev/disk/by-path/pci-0000:00:05.0 of b');
    expect(status).toBe(2);
    expect(commands).not.toMatch(CHANGES);
  });

  it.each([
    ['a mounted disk', { 'b.mounts': '\n/home\n' }, 'of b is in use'],
    ['a member of a cluster', { 'b.member': '' }, 'b is already a node'],
    ['one machine with two names', { 'b.boot': 'a\n' }, 'the same machine'],
    ['an unknown system', { 'w.installer': '' }, 'w has neither dnf nor apt-get'],
    ['two versions of a package', { 'holdfast_2_amd64.deb': '' }, 'exactly one package'],
  ])('it refuses %s', (_, files, message) => {
    const { status, output, commands } = run(files);
    expect(output).toContain(message);
    expect(status).toBe(2);
    expect(commands).not.toMatch(CHANGES);
  });

  it.each([
    'a=/dev/vdb b=/dev/vdb',
    'a b w',
    'a=/dev/vdb b=/dev/vd* w',
    'a=/dev/vdb b=/dev/vdb w=/dev/vdb',
    'a=/dev/vdb a=/dev/vdc w',
    '--yes a=/dev/vdb b=/dev/vdb w',
  ])('it refuses the arguments %s', (line) => {
    expect(run({}, { argv: line.split(' ') })).toMatchObject({ status: 2, commands: '' });
  });
});

describe('with consent', () => {
  it('it erases only the named disks, and forms a cluster at the addresses of ssh', () => {
    const { commands, read } = run();
    expect(commands.match(/^\w+# wipefs --all [^;]+/gm)).toEqual([
      'a# wipefs --all /dev/vdb',
      'b# wipefs --all /dev/disk/by-path/pci-0000:00:05.0',
    ]);
    expect(commands).toMatch(/^a# holdfast init .* 192.0.2.3:7401 --address lan=192.0.2.1:7400$/m);
    expect(commands).toContain('b# holdfast join --start --address lan=192.0.2.2:7400');
    expect(read('b.received')).toBe('the deb\nthe token\n');
    const [, groups = ''] = read('a.received').split('the deb\nthe secret\n');
    const { wanted, faults } = checkGroupsFile('acceptance.yaml', groups, ['node1', 'node2']);
    expect(faults).toEqual([]);
    expect(wanted?.groups).toHaveLength(1);
  });

  it('it gives each machine the package of its system', () => {
    const { commands, read } = run({ 'b.installer': '/bin/dnf', 'w.installer': '/bin/dnf' });
    expect(commands).toMatch(/^a# .*apt-get install .* \/root\/holdfast.deb qemu-utils dmsetup$/m);
    expect(commands).toMatch(/^b# dnf install .* \/root\/holdfast.rpm qemu-img device-mapper$/m);
    expect(read('b.received')).toMatch(/^the rpm\n/);
    expect(read('w.received')).toBe('the rpm of the witness\n');
  });

  it('it passes if no write is lost, and the only denial is an old one', () => {
    const { status, output } = run({ 'a.old-log': denial(1), 'b.log': 'avc:  granted\n' });
    expect(output).toContain('acknowledged writes: 3\nlost writes: 0\nSELinux denials: 0\nPASSED');
    expect(status).toBe(0);
  });

  it.each([
    ['one lost write', { 'b.stored': '8\n10\n11\n' }, 'lost writes: 1\n'],
    ['an empty file', { 'b.stored': '' }, 'lost writes: 3\n'],
    ['an owner that does not crash', { 'a.survives': '' }, 'a did not crash'],
    ['an owner that acknowledges nothing', { 'a.acknowledged': '' }, 'lost writes: unknown'],
    ['legs that differ', { 'b.fails': '' }, 'lost writes: 0\n'],
    ['a denial on the witness', { 'w.log': denial(2) }, `w: ${denial(2)}acknowledged`],
    ['a denial that the crash erases', { 'a.log-until-crash': denial(2) }, 'denials: 1\n'],
    ['a step that a denial stops', { 'a.fails': '', 'a.log': denial(2) }, 'denials: 1\n'],
  ])('it reports %s as a failure', (_, files, message) => {
    const { status, output } = run(files);
    expect(output).toContain(message);
    expect(output).toContain('FAILED');
    expect(status).toBe(1);
  });
});
