/** The manual's `recipe` command, with the real program. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { checkGroupsFile } from '../../../../src/config/groups-file.ts';
import { commandsUnder, TWO_NODES } from './manual.ts';

it.each(['Deploy it', 'Deploy it on two cloud VMs'])(
  '"%s" writes a file that has no fault',
  (heading) => {
    const commands = commandsUnder(heading, TWO_NODES);
    const recipe = commands.find(({ text }) => text.startsWith('holdfast recipe'))?.text ?? '';
    const here = recipe
      .replace('holdfast', `${process.execPath} src/holdfast.js`)
      .replace(/>.*/, '');
    const text = execFileSync('sh', ['-c', here], { encoding: 'utf8' });
    const { wanted, faults } = checkGroupsFile('db.yaml', text, TWO_NODES);
    expect(faults).toEqual([]);
    expect(wanted?.groups.map(({ group }) => group)).toEqual(['db']);
  },
);
