import { beforeEach, expect, it } from 'vitest';
import { type Answer, NameLookup } from '../../../src/linux/network/name-lookup.ts';
import { VirtualTime } from '../../mesh/memory/virtual-time.ts';

const OLD: Answer = [null, '192.0.2.1', 4];
const NEW: Answer = [null, '192.0.2.2', 4];
const failure = (code: string): Answer => [Object.assign(new Error(code), { code })];

let time: VirtualTime;
let names: NameLookup;
const answered = (answer: Answer) => names.ask('db', () => Promise.resolve(answer));

beforeEach(async () => {
  time = new VirtualTime();
  names = new NameLookup(time);
  await answered(OLD);
});

it('a name service that answers is asked each time', async () => {
  expect(await answered(NEW)).toBe(NEW);
});

it('callers share one lookup, and get the last answer while it is late', async () => {
  const server = Promise.withResolvers<Answer>();
  let lookups = 0;
  const ask = () =>
    names.ask('db', () => {
      lookups += 1;
      return server.promise;
    });
  const both = Promise.all([ask(), ask()]);
  time.advance(1_000);
  const answers = await both;
  const lookupsMeanwhile = lookups;
  server.resolve(NEW);
  expect([answers, lookupsMeanwhile]).toEqual([[OLD, OLD], 1]);
});

it('a lookup that fails for now gives the last answer', async () => {
  expect(await answered(failure('EAI_AGAIN'))).toBe(OLD);
});

it('a name that is gone has no last answer', async () => {
  const [gone, silent] = [failure('ENOTFOUND'), failure('EAI_AGAIN')];
  expect(await answered(gone)).toBe(gone);
  expect(await answered(silent)).toBe(silent);
});
