import { expect, test, vi } from 'vitest';
import { contextOf } from '../../../src/cli/command.ts';
import { frame } from '../../../src/cli/inspect/watch.ts';
import { renderError } from '../../../src/cli/render/faults.ts';
import { harmless, paint, terminalOf } from '../../../src/cli/render/terminal.ts';
import { HoldfastError } from '../../../src/lib/error.ts';

test('what a program has printed cannot steer the terminal', () => {
  const terminal = terminalOf({ isTTY: true }, {});
  const detail = '\u001b]52;c;eA==\u0007\u001b[2J\u001b[8m\r\u009bH\u202e';
  const shown = '?]52;c;eA==??[2J?[8m??H?';
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  contextOf({}).print([paint(terminal, 'alarm', detail)]);
  const [printed] = write.mock.calls;
  write.mockRestore();
  expect(printed).toEqual([`${paint(terminal, 'alarm', shown)}\n`]);
  expect(frame([detail], 24)).toContain(shown);
  expect(renderError(terminal, new HoldfastError('INTERNAL', { detail })).join()).toContain(shown);
});

test.each(['bold', 'dim', 'red', 'green', 'yellow', 'alarm'] as const)(
  'the style %s is printed on a terminal, and nowhere else',
  (style) => {
    const painted = paint(terminalOf({ isTTY: true }, {}), style, 'text');
    expect(painted).not.toBe('text');
    expect(harmless(painted)).toBe(painted);
    expect(paint(terminalOf({}, { FORCE_COLOR: '1' }), style, 'text')).toBe('text');
    for (const env of [{ NO_COLOR: '1' }, { TERM: 'dumb' }])
      expect(paint(terminalOf({ isTTY: true }, env), style, 'text')).toBe('text');
  },
);
