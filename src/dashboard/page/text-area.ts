/** A text area with line numbers. Lines do not wrap, so the numbers are a column that scrolls with the text. */
import { h, show } from './dom.ts';

export class NumberedTextArea {
  readonly area = h('textarea', {
    id: 'definition',
    wrap: 'off',
    spellcheck: 'false',
    autocapitalize: 'none',
    autocorrect: 'off',
    autocomplete: 'off',
    autofocus: true,
  }) as HTMLTextAreaElement;
  readonly #numbers = h('div', {});
  readonly element = h(
    'div',
    { class: 'editor' },
    h('div', { class: 'numbers', 'aria-hidden': 'true' }, this.#numbers),
    this.area,
  );
  #marked: readonly number[] = [];

  constructor(text: string) {
    this.area.addEventListener('input', () => this.mark([]));
    this.area.addEventListener('scroll', () => this.#alignNumbers());
    this.setText(text);
    this.area.setSelectionRange(0, 0);
  }

  /** Keeps the cursor and the part that is in sight. */
  setText(text: string): void {
    const { area } = this;
    const { selectionStart, selectionEnd, scrollTop, value } = area;
    if (text !== value) {
      area.value = text;
      area.setSelectionRange(selectionStart, selectionEnd);
      area.scrollTop = scrollTop;
    }
    this.mark(this.#marked);
  }

  /** Highlights the numbers of these lines, until the next keystroke. Lines count from 1. */
  mark(lines: readonly number[]): void {
    this.#marked = lines;
    const numbers = this.area.value
      .split('\n')
      .map((_, at) => h('div', { class: lines.includes(at + 1) && 'marked' }, String(at + 1)));
    show(this.#numbers, ...numbers);
  }

  /** It selects nothing, because the next key would replace the selection. */
  goTo(line: number): void {
    const { area } = this;
    const lines = area.value.split('\n');
    const start = lines.slice(0, line - 1).reduce((sum, text) => sum + text.length + 1, 0);
    const cursor = start + Math.max(0, lines[line - 1]?.search(/\S/) ?? 0);
    area.setSelectionRange(cursor, cursor);
    area.focus({ preventScroll: true });
    const lineHeight = this.#numbers.getBoundingClientRect().height / lines.length;
    area.scrollTo(0, (line - 0.5) * lineHeight - area.clientHeight / 2);
    this.#alignNumbers();
  }

  #alignNumbers(): void {
    this.#numbers.style.translate = `0 ${-this.area.scrollTop}px`;
  }
}
