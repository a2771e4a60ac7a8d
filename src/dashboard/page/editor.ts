/** The dialog that edits a group. Its button first shows the changes, and then applies that very text. */
import { ask, isSignedOut, order } from './daemon.ts';
import { closeDialog } from './dialog.ts';
import { byId, h, quiet, show } from './dom.ts';
import { draftOf, onDraftChange, updateDraft } from './drafts.ts';
import { confirmOrder } from './order-dialog.ts';
import { hasFailed } from './order-state.ts';
import { type Request, refused } from './sent-orders.ts';
import { NumberedTextArea } from './text-area.ts';

type Definition = Readonly<{ text: string; revision: string }>;
/** `previewed` is the revision that the text was compared with. */
type Preview = Readonly<{
  lines: readonly string[];
  interrupts: boolean;
  previewed?: string | null;
}>;

const SHOW_CHANGES = 'Show changes';

/** A draft opens without the daemon, so its text can be reached even if the group has gone. */
export async function edit(group: string): Promise<void> {
  const title = `Edit ${group}`;
  const path = `/v1/groups/${group}/definition`;
  const kept = draftOf(title).edit;
  const loaded = kept === null ? (await ask<Definition>(path)).data : null;
  const editor = new NumberedTextArea(kept?.text ?? loaded?.text ?? '');
  const changes = h('pre', { id: 'changes', role: 'status' });
  let preview: (Preview & { text: string }) | null = null;

  const setPreview = (next: typeof preview): void => {
    preview = next;
    show(changes, next === null ? '' : previewText(group, next));
    show(byId('confirm'), next === null ? SHOW_CHANGES : 'Apply');
  };
  const seen = () => (draftOf(title).edit ?? { seen: loaded?.revision }).seen;
  const request = async (): Promise<Request | null> => {
    const text = editor.area.value;
    if (preview?.text === text) {
      const body = { text, dryRun: false, yes: preview.interrupts, seen: preview.previewed };
      setPreview(null);
      return { path, body };
    }
    if (draftOf(title).order?.state !== 'waiting') updateDraft(title, { order: null });
    await order<Preview>(path, { text, dryRun: true, yes: false, seen: seen() }).then(
      ({ data }) =>
        editor.element.isConnected && text === editor.area.value && setPreview({ ...data, text }),
      (error) => refused(title, error),
    );
    return null;
  };
  editor.area.addEventListener('input', () => {
    const text = editor.area.value;
    const isUnchanged = text === loaded?.text && seen() === loaded.revision;
    setPreview(null);
    updateDraft(title, {
      edit: isUnchanged ? null : { group, text, seen: seen() },
      isTypedSinceOrder: true,
    });
  });

  const label = h('label', { for: editor.area.id }, 'Definition');
  const closed = confirmOrder({
    title,
    consequence: 'The commands in a definition run as root on every node.',
    verb: SHOW_CHANGES,
    choice: h(
      'div',
      { class: 'edit' },
      kept ? keptView(title, group) : '',
      label,
      editor.element,
      changes,
    ),
    request,
  });
  followDraft(title, editor, closed);
}

function previewText(group: string, { lines, interrupts }: Preview): string {
  const warning = interrupts ? `\nThis may interrupt the clients of ${group}.` : '';
  return (lines.join('\n') || 'Nothing differs.') + warning;
}

function keptView(title: string, group: string): HTMLElement {
  const discard = h('button', { type: 'button' }, 'Discard it');
  discard.addEventListener('click', () => {
    updateDraft(title, { edit: null, reason: '', order: null });
    closeDialog();
    // If the group has gone or the daemon is down, the page says so already.
    edit(group).catch(() => undefined);
  });
  return h('p', { class: 'kept' }, quiet('This is the text that you typed earlier.'), discard);
}

/** Goes to the first mistake of each failure, and asks before the tab is closed on an open edit. */
function followDraft(title: string, editor: NumberedTextArea, signal: AbortSignal): void {
  let visited = '';
  const follow = (): void => {
    const { edit: typed, order: sent } = draftOf(title);
    if (typed !== null && typed.text !== editor.area.value) editor.setText(typed.text);
    if (sent === null || !hasFailed(sent) || sent.id === visited) return;
    visited = sent.id;
    const lines = (sent.mistakes ?? []).map(({ line }) => line).filter((line) => line > 0);
    editor.mark(lines);
    if (lines[0] !== undefined) editor.goTo(lines[0]);
  };
  const goToClicked = ({ target }: Event): void => {
    const { goTo: line } = (target as HTMLElement).dataset;
    if (line !== undefined) editor.goTo(Number(line));
  };
  // The page reloads itself when the session has ended, and the draft survives that.
  const holdTab = (event: Event): void => {
    if (draftOf(title).edit !== null && !isSignedOut()) event.preventDefault();
  };
  onDraftChange(follow, signal);
  byId('dialog-error').addEventListener('click', goToClicked, { signal });
  window.addEventListener('beforeunload', holdTab, { signal });
  follow();
}
