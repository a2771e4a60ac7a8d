/** The lines at the bottom of the window: the result of each order whose dialog is closed, and each unfinished edit. */
import { openTitle } from './dialog.ts';
import { buttonsFor, byId, h, mark, show } from './dom.ts';
import {
  allDrafts,
  claimDrafts,
  type Draft,
  guardDrafts,
  onDraftChange,
  updateDraft,
} from './drafts.ts';
import type { Facts } from './facts.ts';
import { OUTCOMES } from './outcome.ts';
import { followOrders } from './sent-orders.ts';

export function startNotices(): void {
  guardDrafts();
  onDraftChange(draw);
  byId('dialog').addEventListener('toggle', draw);
  byId('notices').addEventListener('click', ({ target }) => {
    const title = (target as Element).closest<HTMLElement>('[data-dismiss]')?.dataset['dismiss'];
    if (title !== undefined) updateDraft(title, { order: null });
  });
}

/** Brings back the drafts and the orders of this account, after a reload or a new sign-in. */
export function resumeNotices({ user, status }: Facts): void {
  if (claimDrafts(user.name, status.clusterId)) void followOrders();
}

function draw(): void {
  const due = allDrafts().filter(
    ({ title, edit, order }) => title !== openTitle() && (edit ?? order) !== null,
  );
  show(byId('notices'), ...due.map(noticeOf));
}

function noticeOf({ title, edit, order }: Draft): HTMLElement {
  const { tone, word } =
    order === null ? { tone: 'off' as const, word: 'Unfinished' } : OUTCOMES[order.state];
  const text = order?.text || 'This tab keeps your text.';
  const dismiss = h(
    'button',
    { type: 'button', 'data-dismiss': title },
    'Dismiss',
    h('span', { class: 'visually-hidden' }, ` ${title}`),
  );
  return h(
    'div',
    { class: `notice ${tone}` },
    h('div', {}, mark(tone, `${title}: ${word.toLowerCase()}`), h('p', {}, text)),
    edit === null ? '' : buttonsFor('group', edit.group)('edit', 'Continue editing'),
    order === null || order.state === 'waiting' ? '' : dismiss,
  );
}
