/** Which commands the help and the completion offer. */
import { expect, it } from 'vitest';
import { completionScript } from '../../src/cli/completion.ts';
import { createProgram } from '../../src/cli/program.ts';
import { PROBLEMS } from '../../src/lib/problems.ts';

const never = () => Promise.reject(new Error('no command runs here'));

it('`disk attend` exists for `disk verify`, but is not offered', () => {
  const program = createProgram('0', never, never);
  const disk = program.commands.find((command) => command.name() === 'disk');
  expect(disk?.commands.map((verb) => verb.name())).toContain('attend');
  const texts = [
    program.helpInformation(),
    disk?.helpInformation(),
    completionScript(program, 'bash'),
  ];
  for (const text of texts) {
    expect(text).toContain('prepare');
    expect(text).not.toContain('attend');
  }
});

it('no remedy gives `logs` more than its one argument', () => {
  const wrong = Object.entries(PROBLEMS).filter(([, { remedy }]) =>
    /`holdfast logs \w+ \w/.test(remedy),
  );
  expect(wrong).toEqual([]);
});
