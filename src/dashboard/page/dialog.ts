/**
 * The page's only dialog. It shows an explanation, or asks to confirm an order. "Cancel" has the focus. The element
 * `dialog` provides the Escape key and the focus trap.
 */

import { messageOf } from '../../lib/error.ts';
import type { Explanation } from '../../operator/api/operator.ts';
import { placeInLog } from '../../operator/explain/entry.ts';
import { byId, type Child, h, show } from './dom.ts';

const dialog = (): HTMLDialogElement => byId('dialog') as HTMLDialogElement;

function open(title: string, body: readonly Child[], buttons: readonly Child[]): void {
  show(byId('dialog-title'), title);
  byId('dialog-body').replaceChildren(...body);
  byId('dialog-buttons').replaceChildren(...buttons);
  show(byId('dialog-error'));
  dialog().showModal();
}

const closing = (text: string): HTMLElement =>
  h('button', { type: 'submit', value: 'cancel', autofocus: true }, text);

export function tell(title: string, ...body: readonly Child[]): void {
  open(title, body, [closing('Close')]);
}

export function explain({ name, answer, sentences, remedies }: Explanation): void {
  const told = sentences.map(({ text, index, atMs }) => {
    const place = index === null ? 'seen now' : placeInLog(index, atMs);
    return h('li', {}, text, ' ', h('time', {}, place));
  });
  const advice = remedies.map((text) => h('li', {}, text));
  const body = [h('p', {}, answer.join(' '))];
  if (advice.length > 0) body.push(h('h3', {}, 'What to do'), h('ul', {}, ...advice));
  if (told.length > 0) body.push(h('h3', {}, 'Evidence'), h('ul', {}, ...told));
  tell(`Why ${name}`, ...body);
}

export type Question = {
  readonly title: string;
  /** What will happen. */
  readonly consequence: string;
  /** The label of the button that confirms. */
  readonly verb: string;
  /** An extra input, such as the target of a move. */
  readonly choice?: HTMLElement;
  /** The dialog stays open if this resolves with false. */
  readonly run: (reason: string) => Promise<unknown>;
};

export function confirmOrder({ title, consequence, verb, choice, run }: Question): void {
  const reason = h('input', { id: 'reason', maxlength: '200', autocomplete: 'off' });
  const doIt = h('button', { type: 'button', class: 'order', id: 'confirm' }, verb);
  doIt.addEventListener('click', () => {
    doIt.toggleAttribute('disabled', true);
    show(byId('dialog-error'));
    run((reason as HTMLInputElement).value)
      .then((result) => result === false || dialog().close())
      .catch((error) => show(byId('dialog-error'), messageOf(error)))
      .finally(() => doIt.toggleAttribute('disabled', false));
  });
  const label = h('label', {}, 'Reason, for the history (may be empty)', reason);
  open(title, [h('p', {}, consequence), choice ?? '', label], [closing('Cancel'), doIt]);
}
