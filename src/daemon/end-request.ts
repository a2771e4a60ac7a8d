/**
 * Decides what the first signal to end does to a daemon. One that still starts serves nothing, so it dies at once.
 *
 * But groups of an earlier daemon may wait for it, and only a daemon can stop them gracefully. So it then completes its
 * start, adopts them, and stops. A restart needs no such care, because the groups wait on for the next daemon.
 */
export type EndSignal = 'SIGTERM' | 'SIGINT' | 'SIGUSR2';

export type EndRequestOptions = {
  /** A guardian offered groups when this daemon began. */
  readonly mayInherit: boolean;
  readonly asked: (signal: EndSignal) => void;
  /** Takes the signal's default action. */
  readonly die: (signal: EndSignal) => void;
};

export class EndRequest {
  readonly #options: EndRequestOptions;
  #signal: EndSignal | null = null;
  /** Null: the daemon still starts. */
  #end: ((signal: EndSignal) => void) | null = null;

  constructor(options: EndRequestOptions) {
    this.#options = options;
  }

  ask(signal: EndSignal): void {
    if (this.#signal !== null) return;
    this.#signal = signal;
    const { mayInherit, asked, die } = this.#options;
    asked(signal);
    if (this.#end !== null) this.#end(signal);
    else if (!mayInherit || signal === 'SIGUSR2') die(signal);
  }

  /** `end` ends the running daemon gracefully. */
  started(end: (signal: EndSignal) => void): void {
    this.#end = end;
    if (this.#signal !== null) end(this.#signal);
  }
}
