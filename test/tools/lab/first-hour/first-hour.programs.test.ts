/** The manual's `sed` command, with the real program. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { checkGroupsFile } from '../../../../src/config/groups-file.ts';
import { commandsUnder, TWO_NODES } from './manual.ts';

it('"Deploy it" fills in each value of the example, and the result has no fault', () => {
  const commands = commandsUnder('Deploy it', TWO_NODES);
  const sed = commands.find(({ text }) => text.startsWith('sed '))?.text ?? '';
  const here = sed.replace('/usr/share/holdfast', 'config').replace(/>.*/, '');
  const text = execFileSync('sh', ['-c', here], { encoding: 'utf8' });
  const { wanted, faults } = checkGroupsFile('db.yaml', text, TWO_NODES);
  expect(faults).toEqual([]);
  expect(wanted?.groups.map(({ group }) => group)).toEqual(['db']);
  expect(text).not.toMatch(/IDENTITY|192\.0\.2|eth0/);
});
