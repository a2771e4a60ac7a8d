/** Sends the order of a dialog, and keeps its state in that dialog's draft until the server has its result. */
import { ask, order, Refusal } from './daemon.ts';
import { allDrafts, type Draft, draftOf, type Edit, updateDraft } from './drafts.ts';
import type { OrderState } from './order-state.ts';

export type Request = Readonly<{ path: string; body?: object }>;

const EVERY_MS = 400;
/** After these refusals, the daemon may have got the order and may carry it out. */
const UNCONFIRMED = ['DAEMON_UNREACHABLE', 'REQUEST_TIMED_OUT', 'BAD_ANSWER', 'NO_QUORUM'];
const UNKNOWN =
  'The command may or may not have taken effect. Check the history before you repeat it.';

/** The orders whose request is still open. The server does not list them yet. */
const sending = new Set<string>();
let isPolling = false;

export async function send(title: string, { path, body = {} }: Request): Promise<void> {
  for (const old of allDrafts())
    if (old.order?.state === 'done') updateDraft(old.title, { order: null });
  const id = crypto.randomUUID();
  sending.add(id);
  const sent = { id, state: 'waiting', text: 'Sending the command.' } as const;
  updateDraft(title, { order: sent, isTypedSinceOrder: false });
  await order(path, body, draftOf(title).reason, id).catch((error: Error) => {
    const isRefused = error instanceof Refusal && !UNCONFIRMED.includes(error.name);
    if (isRefused) refused(title, error, id);
    else record(title, { id, state: 'unknown', text: `${UNKNOWN}\n${error.message}` });
  });
  sending.delete(id);
  void followOrders();
}

/** Records the refusal of the order `id`. Without an id, it is that of a preview. */
export function refused(title: string, error: Error, id?: string): void {
  const mistakes = error instanceof Refusal ? error.mistakes : [];
  const text = error instanceof Refusal && mistakes.length > 0 ? error.detail : error.message;
  const failed = { id: id ?? crypto.randomUUID(), state: 'refused', text, mistakes } as const;
  const { edit } = draftOf(title);
  // The refusal describes the other edit, so the next preview may compare the text with that one.
  if (edit !== null && error.name === 'REVISION_MISMATCH')
    updateDraft(title, { edit: { ...edit, seen: undefined } });
  if (id === undefined) updateDraft(title, { order: failed });
  else record(title, failed);
}

/** Asks for as long as an order has no result. An order whose answer was lost may still appear. */
export async function followOrders(): Promise<void> {
  if (isPolling) return;
  isPolling = true;
  while (allDrafts().some(isOpen)) {
    const asked = allDrafts().filter(isOpen);
    const answer = await ask<readonly OrderState[]>('/v1/orders').catch(() => null);
    for (const { title, order: old } of asked) {
      const known = answer?.data.find(({ id }) => id === old.id);
      if (known !== undefined) record(title, known);
      else if (old.state === 'unknown') continue;
      else if (answer !== null) record(title, { ...old, state: 'unknown', text: UNKNOWN });
      else
        record(title, {
          ...old,
          text: 'The result is not known yet, because the dashboard does not answer.',
        });
    }
    await new Promise((resolve) => setTimeout(resolve, EVERY_MS));
  }
  isPolling = false;
}

function isOpen(draft: Draft): draft is Draft & { order: OrderState } {
  const { order: sent } = draft;
  return sent !== null && !sending.has(sent.id) && ['waiting', 'unknown'].includes(sent.state);
}

function record(title: string, next: OrderState): void {
  const { order: old, edit, isTypedSinceOrder } = draftOf(title);
  if (old?.id !== next.id || (old.state === next.state && old.text === next.text)) return;
  if (next.state === 'done' && !isTypedSinceOrder)
    updateDraft(title, { order: next, reason: '', edit: null });
  else updateDraft(title, { order: next, edit: edit && basedOn(edit, next.revision) });
}

/** An edit that has failed may stay in force. Its correction must not be refused as if it overwrote a stranger's. */
function basedOn(edit: Edit, revision: string | undefined): Edit {
  if (revision === undefined) return edit;
  const text = edit.text.replace(/(?<=\brevision: ["']?)\d+-[0-9a-f]{12}/, revision);
  return { ...edit, text, seen: revision };
}
