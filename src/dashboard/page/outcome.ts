/** Shows the state of an order in its dialog. */
import { type Child, h, mark, quiet, type Tone } from './dom.ts';
import type { Mistake, OrderState } from './order-state.ts';

export const OUTCOMES: Readonly<Record<OrderState['state'], { tone: Tone; word: string }>> = {
  waiting: { tone: 'off', word: 'In progress' },
  done: { tone: 'good', word: 'Done' },
  refused: { tone: 'bad', word: 'Refused' },
  failed: { tone: 'bad', word: 'Failed' },
  unknown: { tone: 'warn', word: 'Result unknown' },
};

export function outcomeView({ state, text, mistakes = [] }: OrderState): readonly Child[] {
  const { tone, word } = OUTCOMES[state];
  const hint = 'You can close this dialog. The command goes on, and the page will show its result.';
  return [
    h(
      'div',
      { class: `outcome ${tone}`, tabindex: '0' },
      mark(tone, word),
      text && h('p', {}, text),
      ...mistakes.map(mistakeView),
      state === 'waiting' ? quiet(hint) : '',
    ),
  ];
}

function mistakeView({ line, code, detail, remedy }: Mistake): HTMLElement {
  const place =
    line === 0
      ? []
      : [h('button', { type: 'button', 'data-go-to': String(line) }, `line ${line}`), ': '];
  return h('p', {}, ...place, `${detail} (${code})\n`, quiet(remedy));
}
