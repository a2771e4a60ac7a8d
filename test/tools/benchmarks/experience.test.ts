/** What the benchmark `clients` concludes from the lines of its clients. */
import { describe, expect, it } from 'vitest';
import {
  type ClientEvent,
  experienceOf,
  lostWrites,
  parseEvent,
  readyMsOf,
} from '../../../benchmarks/clients/experience.ts';

const event = (
  client: string,
  kind: ClientEvent['kind'],
  [beganMs, endedMs]: readonly [number, number],
  text = '',
): ClientEvent => ({ client, kind, beganMs, endedMs, text });

const connect = (client: string, times: readonly [number, number], server: string) => [
  event(client, 'connecting', [times[0], times[0]]),
  event(client, 'connected', times, server),
];
const refusal = (client: string, times: readonly [number, number], error: string) => [
  event(client, 'connecting', [times[0], times[0]]),
  event(client, 'refused', times, error),
];

const TIMES = { faultMs: 5_000, endMs: 5_710 };
const BEFORE = [
  ...connect('busy-0', [0, 10], 'old'),
  event('busy-0', 'stored', [10, 20], 'a'),
  event('busy-0', 'stored', [4_990, 4_995], 'b'),
  event('busy-0', 'stored', [5_015, 5_020], 'c'),
];
/** The old server answers until 5020, and the next one is ready at 5700. */
const FAILOVER = [
  ...BEFORE,
  event('busy-0', 'error', [5_025, 5_400], 'd'),
  ...connect('busy-0', [5_400, 5_700], 'next'),
  event('busy-0', 'stored', [5_700, 5_705], 'e'),
];

const experience = (...more: readonly ClientEvent[]) =>
  experienceOf(
    [...FAILOVER, ...more].toSorted((a, b) => a.endedMs - b.endedMs),
    TIMES,
  );

it('reads a line, and ignores a torn one', () => {
  expect(parseEvent('new-2 refused 1500 4000 no route to host', 'a')).toEqual(
    event('new-2@a', 'refused', [1.5, 4], 'no route to host'),
  );
  expect(parseEvent('new-2 connecting 1500 1501 ', 'a')?.kind).toBe('connecting');
  expect(parseEvent('new-2 refused 1500 40', 'a')).toBeNull();
});

it('a good failover has only its outage, and a silence before the fault is not part of it', () => {
  expect(experience()).toEqual({
    outageMs: 685,
    connections: 1,
    hung: 0,
    connects: 1,
    failedConnects: 0,
    interruptedConnects: 0,
    errors: [],
  });
});

it('a login to the old server during its flush does not make the service ready', () => {
  const events = [...BEFORE, ...connect('new-0', [5_001, 5_010], 'old')];
  expect(readyMsOf(events, TIMES.faultMs)).toBeNull();
  expect(() => experienceOf(events, TIMES)).toThrow('a login to the next server');
});

it('the outage of a busy client that hangs lasts until the end', () => {
  const events = [...BEFORE, ...connect('new-0', [5_100, 5_700], 'next')];
  const seen = experienceOf(events, { ...TIMES, endMs: 20_020 });
  expect(seen).toMatchObject({ outageMs: 15_000, connections: 1, hung: 1 });
});

describe('a waiting client', () => {
  const login = connect('waiting-0', [0, 10], 'old');

  it.each([
    { errorMs: 6_700, hung: 0 },
    { errorMs: 6_701, hung: 1 },
  ])('with an error at $errorMs counts $hung', ({ errorMs, hung }) => {
    const seen = experience(...login, event('waiting-0', 'error', [10, errorMs]));
    expect(seen).toMatchObject({ connections: 2, hung });
  });

  it('hangs without any error', () => {
    expect(experience(...login).hung).toBe(1);
  });

  it('does not count if its connection is young, or has ended before the fault', () => {
    const young = connect('waiting-1', [4_000, 4_001], 'old');
    const seen = experience(...young, ...login, event('waiting-0', 'error', [10, 4_000]));
    expect(seen).toMatchObject({ connections: 1, hung: 0 });
  });
});

describe('a connect', () => {
  it('fails if it is refused after the old server has stopped answering', () => {
    expect(experience(...refusal('new-0', [5_030, 5_031], 'shutting down'))).toMatchObject({
      connects: 2,
      failedConnects: 1,
      errors: ['shutting down'],
    });
  });

  it('fails if the old server refuses it while it still serves', () => {
    expect(experience(...refusal('new-0', [5_001, 5_002], 'refused')).failedConnects).toBe(1);
  });

  it('fails if it never ends', () => {
    const seen = experience(event('new-0', 'connecting', [5_100, 5_100]));
    expect(seen).toMatchObject({ failedConnects: 1, errors: ['no answer'] });
  });

  it('is interrupted if it was under way when the old server stopped answering', () => {
    const seen = experience(...refusal('new-0', [5_018, 5_400], 'reset'));
    expect(seen).toMatchObject({ failedConnects: 0, interruptedConnects: 1 });
  });

  it('does not count if it has only begun at the end of the record', () => {
    const seen = experience(event('new-0', 'connecting', [5_709, 5_709]));
    expect(seen).toMatchObject({ connects: 1, failedConnects: 0 });
  });
});

it('only an acknowledged write can be lost', () => {
  expect(lostWrites(FAILOVER, 'a\nb\nc\ne\n')).toBe(0);
  expect(lostWrites(FAILOVER, 'a\nb\nd\ne\n')).toBe(1);
  expect(lostWrites(FAILOVER, '')).toBe(4);
});
