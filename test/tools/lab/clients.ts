/** The watch at the switch, which runs in the laboratory's own namespace and reports in lines of JSON. */
import { collect } from '../../../src/demo/ledger/load.ts';
import { type ClientProcess, repositoryRoot, until } from './kernel/index.ts';
import type { Lab } from './lab.ts';
import type { Heard } from './recording/watch/heard.ts';

/** The watch at the switch (`recording/watch/main.ts`): which guest was heard to speak for an address, and when. */
export class Watch {
  readonly heard: Heard[] = [];
  readonly ready: Promise<void>;
  readonly #process: ClientProcess;
  /** `heard` is complete up to this time of the wall clock. */
  #readUpTo = 0;

  constructor(lab: Lab, ...addresses: readonly string[]) {
    const ready = Promise.withResolvers<void>();
    this.ready = ready.promise;
    const child = lab.atSwitch.spawn([
      process.execPath,
      `${repositoryRoot}/test/tools/lab/recording/watch/main.ts`,
      ...addresses,
    ]);
    this.#process = child;
    child.on('exit', (status) => ready.reject(new Error(`the watch ended with status ${status}`)));
    this.ready.catch(() => {});
    collect(child, (line) => {
      if ('watching' in line) ready.resolve();
      else if ('readUpTo' in line) this.#readUpTo = Number(line['readUpTo']);
      else this.heard.push(line as unknown as Heard);
    });
  }

  /** Waits until `heard` has the frames that arrived before this call. */
  async catchUp(): Promise<void> {
    const now = Date.now();
    await until(() => this.#readUpTo >= now, { what: 'the watch has read all frames' });
  }

  stop(): void {
    this.#process.stdin.end();
  }
}
