/**
 * What was done to the machines, cables and processes of a laboratory, and when. The checkers read it to know what
 * Holdfast had to bear: which node had no majority, and which one had just thawed.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Cut } from './kernel/network.ts';

export type ProcessKind = 'daemon' | 'guardian' | 'application';

export type Disturbance =
  | { readonly kind: 'off' | 'frozen'; readonly node: number }
  | { readonly kind: 'cut'; readonly cut: Cut }
  | { readonly kind: 'hung' | 'killed'; readonly node: number; readonly process: ProcessKind }
  /** A start or a restart of the daemon was ordered, or its stop has ended. */
  | { readonly kind: 'daemon-started' | 'daemon-stopped'; readonly node: number }
  /** Its node is the storage host. */
  | { readonly kind: 'witness-lost'; readonly node: number };

/** Times are the host's wall clock in milliseconds. `untilAt` is null while the disturbance lasts. */
export type JournalEntry = Disturbance & {
  readonly fromAt: number;
  readonly untilAt: number | null;
};

type Span = { readonly what: Disturbance; readonly fromAt: number; untilAt: number | null };

export class Journal {
  readonly #spans: Span[] = [];

  /** The disturbances that last now. */
  get lasting(): readonly Disturbance[] {
    return this.#open.map(({ what }) => what);
  }

  /** The entries that had not ended before `at`. */
  since(at: number): readonly JournalEntry[] {
    return this.#spans
      .filter(({ untilAt }) => untilAt === null || untilAt >= at)
      .map(({ what, fromAt, untilAt }) => ({ ...what, fromAt, untilAt }));
  }

  lasts(what: Disturbance): boolean {
    return this.#find(what) !== undefined;
  }

  /** Whether a machine is off, still boots, or is frozen. It then takes no command. */
  isAway(node: number): boolean {
    return this.lasts({ kind: 'off', node }) || this.lasts({ kind: 'frozen', node });
  }

  begin(what: Disturbance): void {
    this.#spans.push({ what, fromAt: Date.now(), untilAt: null });
  }

  /** Ends one equal disturbance, if there is one. So a cable that was cut twice must be restored twice. */
  end(what: Disturbance): void {
    const span = this.#find(what);
    if (span !== undefined) span.untilAt = Date.now();
  }

  /** For a disturbance without a duration. */
  note(what: Disturbance): void {
    const now = Date.now();
    this.#spans.push({ what, fromAt: now, untilAt: now });
  }

  /** A power loss also ends whatever stalled on that machine. */
  powerLost(node: number): void {
    for (const what of this.lasting) if ('node' in what && what.node === node) this.end(what);
    this.begin({ kind: 'off', node });
  }

  get #open(): readonly Span[] {
    return this.#spans.filter(({ untilAt }) => untilAt === null);
  }

  #find(what: Disturbance): Span | undefined {
    return this.#open.find((span) => isDeepStrictEqual(span.what, what));
  }
}
