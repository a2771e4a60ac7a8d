/**
 * Asks to confirm an order, and stays open until the order has succeeded. Enter in a field sends it. "Cancel" has the
 * focus at first, so that a second Enter on the button that opened the dialog does no harm.
 */
import { closeDialog, closingButton, openDialog } from './dialog.ts';
import { byId, h, show } from './dom.ts';
import { draftOf, onDraftChange, updateDraft } from './drafts.ts';
import { hasFailed } from './order-state.ts';
import { outcomeView } from './outcome.ts';
import { type Request, send } from './sent-orders.ts';

export type Question = {
  /** It also names the draft, so it must differ for each order and subject. */
  readonly title: string;
  /** What will happen. */
  readonly consequence: string;
  /** The label of the button that confirms. */
  readonly verb: string;
  /** An extra input, such as the target of a move. */
  readonly choice?: HTMLElement;
  /** Null: there is nothing to send yet. */
  readonly request: () => Request | Promise<Request | null>;
};

/** The signal aborts when the dialog closes. */
export function confirmOrder({ title, consequence, verb, choice, request }: Question): AbortSignal {
  if (draftOf(title).order?.state === 'done') updateDraft(title, { order: null });
  const reason = h('input', {
    id: 'reason',
    maxlength: '200',
    autocomplete: 'off',
  }) as HTMLInputElement;
  reason.value = draftOf(title).reason;
  reason.addEventListener('input', () => updateDraft(title, { reason: reason.value }));
  const label = h('label', {}, 'Reason, for the history (may be empty)', reason);
  const cancel = closingButton('Cancel');
  cancel.autofocus = true;
  const confirm = h('button', { type: 'submit', class: 'order', id: 'confirm' }, verb);
  // The second half of a double click must not confirm the step that the first half has brought up.
  confirm.addEventListener('click', (event) => event.detail > 1 && event.preventDefault());
  const signal = openDialog(
    title,
    [h('p', {}, consequence), choice ?? '', label],
    [cancel, confirm],
  );

  // A dialog that is opened again may send an order while the last one still waits, for example to correct it.
  let step: 'asking' | 'preparing' | 'sent' = 'asking';
  const isBusy = () =>
    step === 'preparing' || (step === 'sent' && draftOf(title).order?.state === 'waiting');
  const draw = (): void => {
    const { order, edit } = draftOf(title);
    const view = order === null ? [] : outcomeView(order);
    const isBad = hasFailed(order) || order?.state === 'unknown';
    show(byId('dialog-progress'), ...(isBad ? [] : view));
    show(byId('dialog-error'), ...(isBad ? view : []));
    show(cancel, order === null || order.state === 'refused' ? 'Cancel' : 'Close');
    confirm.ariaDisabled = String(isBusy());
    if (order?.state === 'done' && edit === null) closeDialog();
  };
  const submit = async (): Promise<void> => {
    if (isBusy()) return;
    step = 'preparing';
    draw();
    const next = await request();
    step = next === null ? 'asking' : 'sent';
    if (next !== null) await send(title, next);
    else if (!signal.aborted) draw();
  };
  byId('dialog').addEventListener('submit', submit, { signal });
  onDraftChange(draw, signal);
  // The operator has read this failure. That of an edit stays with its text.
  signal.addEventListener('abort', () => {
    const { order, edit } = draftOf(title);
    if (hasFailed(order) && edit === null) updateDraft(title, { order: null });
  });
  draw();
  return signal;
}
