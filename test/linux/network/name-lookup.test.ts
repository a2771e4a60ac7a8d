import { beforeEach, describe, expect, it } from 'vitest';
import {
  type Answer,
  callbackArguments,
  type KnownAddresses,
  NameLookup,
} from '../../../src/linux/network/name-lookup.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

const OLD = ['192.0.2.1'];
const NEW = ['192.0.2.2'];
const failure = (code: string): Answer => Object.assign(new Error(code), { code });

let clock: VirtualClock;
let names: NameLookup;
let server: PromiseWithResolvers<Answer>;
let lookups: number;

function answered(answer: Answer, name = 'db'): Promise<Answer> {
  server = Promise.withResolvers();
  server.resolve(answer);
  return names.ask(name);
}

/** What two callers get while the server is silent. It answers afterwards. */
async function whileSilent(late: Answer, name = 'db'): Promise<readonly Answer[]> {
  server = Promise.withResolvers();
  const both = Promise.all([names.ask(name), names.ask(name)]);
  await clock.advance(1_000);
  const answers = await both;
  server.resolve(late);
  await clock.advance(1);
  return answers;
}

beforeEach(async () => {
  clock = new VirtualClock();
  names = new NameLookup(clock.host(), () => {
    lookups += 1;
    return server.promise;
  });
  await answered(OLD);
  lookups = 0;
});

it('a name service that answers is asked each time', async () => {
  expect(await answered(NEW)).toBe(NEW);
});

it('callers share one lookup, and get the last answer while it is late', async () => {
  expect([await whileSilent(NEW), lookups]).toEqual([[OLD, OLD], 1]);
});

it('a lookup that fails for now gives the last answer', async () => {
  expect(await answered(failure('EAI_AGAIN'))).toBe(OLD);
});

it('a name that is gone has no last answer', async () => {
  const [gone, silent] = [failure('ENOTFOUND'), failure('EAI_AGAIN')];
  expect(await answered(gone)).toBe(gone);
  expect(await answered(silent)).toBe(silent);
});

it('a slow server fails a new name for now, and its late answer serves the next call', async () => {
  expect((await whileSilent(NEW, 'web'))[0]).toMatchObject({ code: 'EAI_AGAIN' });
  expect(await whileSilent(NEW, 'web')).toEqual([NEW, NEW]);
});

describe("a member's name", () => {
  let saved: KnownAddresses | null;
  beforeEach(() => {
    saved = null;
    const save = (known: KnownAddresses) => {
      saved = known;
    };
    names.keep({ found: { node1: OLD, node2: OLD }, save }, () => ['Node1', 'node2']);
  });

  it('has its stored address while the server is silent, and follows the late answer', async () => {
    expect(await whileSilent(NEW, 'NODE1')).toEqual([OLD, OLD]);
    expect(saved).toEqual({ node1: NEW, node2: OLD });
  });

  it.each(['EAI_AGAIN', 'EAI_FAIL', 'ENOTFOUND'])('keeps its address after %s', async (code) => {
    expect([await answered(failure(code), 'node1'), saved]).toEqual([OLD, null]);
  });

  it('keeps its first address while the name still has it', async () => {
    expect(await answered([...NEW, ...OLD], 'node1')).toEqual([...OLD, ...NEW]);
  });

  it('is the only kind that is stored', async () => {
    await answered(NEW);
    expect(saved).toBeNull();
  });
});

it.each([
  [undefined, [null, '2001:db8::1', 6]],
  [4, [null, '192.0.2.1', 4]],
  [{ family: 'IPv4', all: true }, [null, [{ address: '192.0.2.1', family: 4 }]]],
])('one answer serves a caller with the options %j', (options, expected) => {
  expect(callbackArguments('db', options, ['2001:db8::1', ...OLD])).toEqual(expected);
});

it('a name without an address of the wanted family is not found', () => {
  expect(callbackArguments('db', 6, OLD)).toMatchObject([{ code: 'ENOTFOUND' }]);
});
