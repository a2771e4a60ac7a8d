/** Each one lets a client have an answer that was made for another client. */
import type { Mutant } from './mutant.ts';

const file = 'test/operator/status/shared-answers.test.ts';

export const SHARED_ANSWERS: readonly Mutant[] = [
  {
    name: 'joins-a-built-answer',
    file: 'src/operator/status/shared-answers.ts',
    find: 'if (this.#awaited.get(key) === shared) this.#awaited.delete(key);',
    replace: 'setImmediate(() => this.#awaited.delete(key));',
    breaks: 'P8: an answer is built after its request has arrived',
    caughtBy: { file, test: 'a client that asks while others get their answer' },
  },
  {
    name: 'builds-before-read-index',
    file: 'src/operator/status/read.ts',
    find: 'const confirmation = current ?',
    replace: 'const early = build();\n  build = () => early;\n  const confirmation = current ?',
    breaks: 'P8: a current answer is built after its ReadIndex round',
    caughtBy: { file, test: 'a current read on a node that lags' },
  },
  {
    name: 'bytes-of-an-admin',
    file: 'src/operator/server/disclosure.ts',
    find: 'getOrInsertComputed(access, write)',
    replace: "getOrInsertComputed('admin', write)",
    breaks: 'A read-only user sees no value of a parameter',
    caughtBy: { file, test: 'an admin and a reader who share an answer' },
  },
];
