/** A container of Docker is held to the lease like any program. */
import { expect, it } from 'vitest';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';
import { describeContainer } from '../support/container-suite.ts';

it.each([
  ['application', { command: ['docker', 'run', '--rm', 'nginx'] }, 'type `container`'],
  ['container', { image: 'nginx', options: ['--restart=always'] }, 'remove this option'],
  ['container', { image: 'nginx', options: ['-dp', '80:80'] }, 'remove this option'],
  ['container', { image: 'nginx', options: ['-Pd'] }, 'remove this option'],
  ['container', { image: 'nginx', volumes: ['named:/data'] }, '/ON/THE/NODE'],
])('a file with the %s %j is refused', (type, parameters, remedy) => {
  const groups = [{ name: 'web', resources: [{ name: 'app', type, ...parameters }] }];
  const { wanted, faults } = checkGroupsFile('groups.yaml', JSON.stringify({ groups }), null);
  expect(wanted).toBeNull();
  expect(JSON.stringify(faults)).toContain(remedy);
});

await describeContainer('docker', ['stories']);
