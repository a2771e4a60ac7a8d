/**
 * Both packages in the hands of their distributions' tools, which this test installs. lintian judges the .deb. rpm
 * installs, upgrades and erases the .rpm on a copy of this machine, where a script plays systemd.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { packageVersion } from '../../config/package/bundle.ts';
import { buildDeb, buildWitnessDeb } from '../../config/package/deb.ts';
import { buildRpm, buildWitnessRpm } from '../../config/package/rpm.ts';
import { requireKernel } from '../linux/support/kernel.ts';
import { expectGoodReport } from '../tools/demo/check-demo.ts';
import { provide } from '../tools/sandbox/packages.ts';
import { PackageMachine } from './support/package-machine.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 900_000 });

await requireKernel('namespaces', 'nf_tables');

/** Fails on an error, and returns the warnings. */
function lint(deb: string): string {
  const { status, stdout } = spawnSync('lintian', ['--fail-on', 'error', deb], {
    encoding: 'utf8',
  });
  expect(status, stdout).toBe(0);
  return stdout;
}

describe('the packages', () => {
  let place = '';
  let machine: PackageMachine;
  const options = (version: string) => ({ version, outDirectory: place, compression: 1 });

  beforeAll(async () => {
    place = mkdtempSync(join(tmpdir(), 'holdfast-packages-'));
    provide({ lintian: 'lintian', rpmbuild: 'rpm' });
    mkdirSync(join(place, 'machine'));
    machine = await PackageMachine.start(join(place, 'machine'), await buildRpm(options('9.9.8')));
  });
  afterAll(async () => {
    await machine?.end();
    rmSync(place, { recursive: true, force: true });
  });

  test('lintian finds no error in the witness', async () => {
    lint(await buildWitnessDeb(options(packageVersion())));
  });

  test('lintian finds no error, and no fault in a manual page', async () => {
    const deb = await buildDeb(options(packageVersion()));
    expect(lint(deb)).not.toMatch(/manual-page|groff|whatis/);
  });

  test('rpm installs: the service is enabled and started', () => {
    machine.run('rpm --nodeps --install /holdfast.rpm && rpm --nodeps --verify holdfast');
    expect(machine.service()).toBe('start\nenabled\nactive');
    expect(machine.run('holdfast status 2>&1; echo $?')).toMatch(/holdfast init.*\n3$/s);
  });

  test("the .rpm's program runs the demo without root", () => {
    const asNobody = 'setpriv --reuid=65534 --regid=65534 --clear-groups';
    expectGoodReport(
      machine.run(`ip link set lo up && ${asNobody} holdfast demo --json --patient`),
    );
  });

  test('rpm upgrades: the service restarts once, and stays enabled', async () => {
    machine.receive(await buildRpm(options('9.9.9')));
    expect(machine.run('rpm --nodeps --upgrade /holdfast.rpm && holdfast --version')).toBe('9.9.9');
    expect(machine.service()).toBe('try-restart\nenabled\nactive');
  });

  test('rpm erases: only key, log and configuration stay', () => {
    machine.run('for at in /etc /run /var/cache /var/lib; do mkdir -p $at/holdfast; done');
    machine.run('nft add table inet holdfast_0123abcd && rpm --erase holdfast');
    expect(machine.service()).toBe('disabled\ninactive');
    expect(machine.run('nft list ruleset')).toBe('');
    const left = machine.run("find /etc /run /usr /var/cache /var/lib -name '*holdfast*'");
    expect(left).toBe('/etc/holdfast\n/var/lib/holdfast');
  });

  test('rpm installs, upgrades and erases the witness', async () => {
    machine.receive(await buildWitnessRpm(options('9.9.8')));
    machine.run('rpm --nodeps --install /holdfast.rpm && rpm --nodeps --verify holdfast-witness');
    expect(machine.service()).toBe('start\nenabled\nactive');
    expect(machine.run('holdfast-witness --help')).toContain('--max-clusters');
    machine.receive(await buildWitnessRpm(options('9.9.9')));
    machine.run('rpm --nodeps --upgrade /holdfast.rpm');
    expect(machine.service()).toBe('try-restart\nenabled\nactive');
    machine.run('rpm --erase holdfast-witness');
    expect(machine.service()).toBe('disabled\ninactive');
    expect(machine.run("find /etc /usr -name 'holdfast-witness*'")).toBe('');
  });
});
