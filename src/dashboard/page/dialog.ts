/** The page's only dialog. The element `dialog` provides the Escape key and the focus trap. */

import type { Explanation } from '../../operator/api/operator.ts';
import { placeInLog } from '../../operator/explain/entry.ts';
import { byId, type Child, h, show } from './dom.ts';
import { focusedPlace, returnTo } from './focus.ts';

const dialog = (): HTMLDialogElement => byId('dialog') as HTMLDialogElement;

let current: Readonly<{ title: string; closing: AbortController }> | null = null;

/** Null while the dialog is closed. */
export const openTitle = (): string | null => current?.title ?? null;

/** The signal aborts when the dialog closes. The focus then returns to the button that has opened it. */
export function openDialog(
  title: string,
  body: readonly Child[],
  buttons: readonly Child[],
): AbortSignal {
  closeDialog();
  const opener = focusedPlace();
  const closing = new AbortController();
  const { signal } = closing;
  current = { title, closing };
  show(byId('dialog-title'), title);
  byId('dialog-body').replaceChildren(...body);
  byId('dialog-buttons').replaceChildren(...buttons);
  // The event comes late, and may be that of the last dialog.
  dialog().addEventListener('close', () => dialog().open || closeDialog(), { signal });
  dialog().addEventListener('cancel', closeDialog, { signal });
  dialog().addEventListener('submit', (event) => event.preventDefault(), { signal });
  dialog().addEventListener('keydown', onEnter, { signal });
  signal.addEventListener('abort', () => opener && returnTo(opener));
  dialog().showModal();
  byId('dialog-body').scrollTop = 0;
  return signal;
}

/** It leaves no text in the page. */
export function closeDialog(): void {
  if (current === null) return;
  const { closing } = current;
  current = null;
  dialog().close();
  for (const part of ['body', 'progress', 'error']) byId(`dialog-${part}`).replaceChildren();
  closing.abort();
}

/** Ctrl-Enter also sends from the editor. A key that is held down must not confirm a step that has just appeared. */
function onEnter(event: KeyboardEvent): void {
  if (event.key !== 'Enter') return;
  const isShortcut = event.ctrlKey || event.metaKey;
  if (isShortcut || (event.repeat && !(event.target instanceof HTMLTextAreaElement)))
    event.preventDefault();
  if (isShortcut && !event.repeat) dialog().querySelector('form')?.requestSubmit();
}

export function closingButton(text: string): HTMLElement {
  const button = h('button', { type: 'button' }, text);
  button.addEventListener('click', closeDialog);
  return button;
}

/** The text has the focus, so a long one shows its beginning, and the arrow keys scroll it. */
export function tell(title: string, ...body: readonly Child[]): void {
  openDialog(
    title,
    [h('div', { class: 'answer', tabindex: '0', autofocus: true }, ...body)],
    [closingButton('Close')],
  );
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
