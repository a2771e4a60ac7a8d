import { describe, expect, test } from 'vitest';
import { FEATURE_LEVEL, MINIMUM_LEVEL } from '../../src/cluster/level.ts';
import { encode } from '../../src/lib/codec.ts';
import { parseAddress, sourceAddress, toMultiaddr } from '../../src/mesh/address.ts';
import { RefusalLog } from '../../src/mesh/refusal-log.ts';
import { encodeHello, judgeHello } from '../../src/mesh/wire/hello.ts';

describe('address', () => {
  test.each([
    ['192.0.2.1:7400', '/ip4/192.0.2.1/tcp/7400'],
    ['[2001:db8::1]:7400', '/ip6/2001:db8::1/tcp/7400'],
    ['node1.example.org:1', '/dns/node1.example.org/tcp/1'],
  ])('%s is dialled as %s', (text, expected) => {
    expect(toMultiaddr(parseAddress(text)).toString()).toBe(expected);
  });

  test.each([
    '',
    '192.0.2.1',
    '192.0.2.1:',
    '192.0.2.1:0',
    '192.0.2.1:65536',
    ':7400',
    '2001:db8::1:7400',
    '[192.0.2.1]:7400',
    'a b:1',
    'http://a:1',
  ])('%j is no address', (text) => {
    expect(() => parseAddress(text)).toThrow(expect.objectContaining({ code: 'ADDRESS_INVALID' }));
  });

  test('dials leave from the own address, unless it is a name', () => {
    expect(sourceAddress({ host: '192.0.2.1', port: 1 })).toEqual({ localAddress: '192.0.2.1' });
    expect(sourceAddress({ host: 'node1', port: 1 })).toEqual({});
  });
});

describe('greeting', () => {
  const hello = { clusterId: 'c', node: 'a', interconnect: 'red', incarnation: 5 };
  const expected = { clusterId: 'c', node: 'a', interconnect: 'red' };

  test('what is expected is accepted', () => {
    expect(judgeHello(encodeHello(hello), expected)).toEqual({
      ok: true,
      value: { ...hello, level: FEATURE_LEVEL, version: 1 },
    });
  });

  /** Daemons up to feature level 3 announce no level, and the oldest ones no release either. */
  const greetingOf = (fields: object) =>
    encode({ versions: { oldest: 1, newest: 1 }, ...hello, ...fields });

  test('the previous release is accepted', () => {
    expect(judgeHello(greetingOf({ release: '0.3.0' }), expected).ok).toBe(true);
  });

  test.each([
    ['WRONG_CLUSTER', encodeHello({ ...hello, clusterId: 'd' })],
    ['WRONG_NODE', encodeHello({ ...hello, node: 'b' })],
    ['WRONG_INTERCONNECT', encodeHello({ ...hello, interconnect: 'blue' })],
    ['WRONG_VERSION', encode({ versions: { oldest: 2, newest: 2 }, whatever: 'came later' })],
    ['RELEASE_TOO_OLD', greetingOf({ release: '0.2.0' })],
    ['RELEASE_TOO_OLD', greetingOf({})],
    ['RELEASE_TOO_OLD', encodeHello({ ...hello, level: MINIMUM_LEVEL - 1 })],
    ['FRAME_GARBLED', encode({ versions: { oldest: 1, newest: 1 } })],
    ['FRAME_GARBLED', encode({ versions: { oldest: 1, newest: 1 }, ...hello, incarnation: -1 })],
    ['FRAME_GARBLED', encode('hello')],
    ['FRAME_GARBLED', Uint8Array.of(0xc1)],
  ])('%s is told', (code, frame) => {
    expect(judgeHello(frame, expected)).toMatchObject({ ok: false, error: { code } });
  });
});

describe('refusal log', () => {
  test('the first is told, the next ones are counted', () => {
    const log = new RefusalLog();
    expect(log.tell('X', 'peer', 'why', 0)).toBe('peer: why');
    expect(log.tell('X', 'peer', 'why', 1)).toBeNull();
    expect(log.tell('X', 'peer', 'why', 9_999)).toBeNull();
    expect(log.tell('X', 'peer', 'why', 10_000)).toBe('peer: why (2 more like this)');
  });

  test('another code and another subject are told on their own', () => {
    const log = new RefusalLog();
    expect(log.tell('X', 'peer', 'why', 0)).not.toBeNull();
    expect(log.tell('Y', 'peer', 'why', 0)).not.toBeNull();
    expect(log.tell('X', 'other', 'why', 0)).not.toBeNull();
  });

  test('it remembers a bounded number of subjects', () => {
    const log = new RefusalLog();
    for (let index = 0; index <= 256; index += 1) log.tell('X', `peer ${index}`, 'why', 0);
    expect(log.tell('X', 'peer 256', 'why', 1)).toBeNull();
    expect(log.tell('X', 'peer 0', 'why', 1)).not.toBeNull();
  });
});
