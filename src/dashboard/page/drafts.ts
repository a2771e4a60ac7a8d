/**
 * Keeps what was typed into a dialog, and the order that the dialog has sent, until that order has succeeded.
 *
 * A definition may hold passwords. So drafts are in the storage of the tab, which survives a reload and a new sign-in,
 * and ends with the tab. They last a day at most, belong to one account in one cluster, and end with "Sign out".
 */
import type { OrderState } from './order-state.ts';

/** The text of the editor. `seen` is the revision that it is based on; missing once a refusal has shown a newer one. */
export type Edit = Readonly<{ group: string; text: string; seen?: string | undefined }>;

export type Draft = Readonly<{
  /** The title of its dialog, which is also its key. */
  title: string;
  savedMs: number;
  reason: string;
  edit: Edit | null;
  order: OrderState | null;
  /** The order does not have all that is typed, so its success must not discard the text. */
  isTypedSinceOrder: boolean;
}>;

type Stored = Readonly<{ owner: string; signOut: string | null; drafts: readonly Draft[] }>;

const DRAFTS = 'holdfast-drafts';
/** Changes with each "Sign out". All tabs share it, so also one that was asleep learns of that. */
const SIGN_OUT = 'holdfast-sign-out';
const KEEP_MS = 24 * 3_600_000;
const PRUNE_EVERY_MS = 60_000;

let owner: string | null = null;
const drafts = new Map<string, Draft>();
const listeners = new Set<() => void>();

/** Deletes what has expired or was signed out. Call it when the page loads, before any account is known. */
export function guardDrafts(): void {
  pruneStorage();
  setInterval(pruneStorage, PRUNE_EVERY_MS);
  window.addEventListener('storage', ({ key }) => {
    if (key !== SIGN_OUT) return;
    clear();
    location.reload();
  });
}

/** Loads the drafts of this owner, and deletes those of another. Returns false if it has done so before. */
export function claimDrafts(account: string, clusterId: string): boolean {
  const claimant = JSON.stringify([account, clusterId]);
  if (claimant === owner) return false;
  const stored = read();
  owner = claimant;
  drafts.clear();
  for (const draft of stored?.owner === owner ? stored.drafts : []) drafts.set(draft.title, draft);
  changed();
  return true;
}

export function forgetAllDrafts(): void {
  clear();
  localStorage.setItem(SIGN_OUT, crypto.randomUUID());
}

export function allDrafts(): readonly Draft[] {
  return [...drafts.values()];
}

export function draftOf(title: string): Draft {
  const empty = {
    title,
    savedMs: 0,
    reason: '',
    edit: null,
    order: null,
    isTypedSinceOrder: false,
  };
  return drafts.get(title) ?? empty;
}

export function updateDraft(title: string, change: Partial<Draft>): void {
  const draft = { ...draftOf(title), ...change, savedMs: Date.now() };
  if (draft.reason === '' && draft.edit === null && draft.order === null) drafts.delete(title);
  else drafts.set(title, draft);
  changed();
}

export function onDraftChange(listener: () => void, signal?: AbortSignal): void {
  listeners.add(listener);
  signal?.addEventListener('abort', () => listeners.delete(listener));
}

function pruneStorage(): void {
  const stored = read();
  if (stored !== null) write(stored);
  else sessionStorage.removeItem(DRAFTS);
}

function clear(): void {
  drafts.clear();
  sessionStorage.removeItem(DRAFTS);
  for (const listener of listeners) listener();
}

function changed(): void {
  if (owner !== null)
    write({ owner, signOut: localStorage.getItem(SIGN_OUT), drafts: allDrafts() });
  for (const listener of listeners) listener();
}

function read(): Stored | null {
  const stored: Stored | null = JSON.parse(sessionStorage.getItem(DRAFTS) ?? 'null');
  if (stored === null || stored.signOut !== localStorage.getItem(SIGN_OUT)) return null;
  return {
    ...stored,
    drafts: stored.drafts.filter(({ savedMs }) => Date.now() - savedMs < KEEP_MS),
  };
}

function write(stored: Stored): void {
  try {
    sessionStorage.setItem(DRAFTS, JSON.stringify(stored));
  } catch {
    // The text is larger than the storage, and than any definition may be. The open page still has it.
  }
}
