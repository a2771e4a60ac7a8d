/** The pure readers behind the rule that Holdfast opens no server without a login. */
import { describe, expect, it } from 'vitest';
import { addedAddress } from '../../../src/resources/services/opening.ts';
import { opening } from '../../../src/resources/services/opensmtpd/opening.ts';
import {
  methodWithoutLogin,
  rulesIn,
} from '../../../src/resources/services/postgresql/login-rules.ts';
import { usersOf } from '../../../src/resources/services/redis/users.ts';

it.each([
  [['localhost', '127.0.0.1'], '10.0.0.1'],
  [[], '10.0.0.1'],
  [['0.0.0.0'], 'fd00::1'],
  [['::'], '10.0.0.1'],
  [['*'], undefined],
  [['10.0.0.1', 'FD00:0::1'], undefined],
])('to the addresses %j, Holdfast adds %s', (hosts, added) => {
  expect(addedAddress(hosts, ['10.0.0.1', 'fd00::1'])).toBe(added);
});

describe('a user of Redis', () => {
  const openUsers = (declarations: readonly string[], password = 'secret') =>
    usersOf(declarations, password)
      .filter(({ isEnabled, hasRights, needsPassword }) => isEnabled && hasRights && !needsPassword)
      .map(({ name }) => name);

  it.each([
    'app on nopass ~* +@all',
    'app ON >secret NoPass allcommands',
    'app on nopass -@all +get',
    'app on nopass (+get ~*) -@all',
    'app on nopass +get (-@all ~*)',
    '"app" "on" "nopass" "+get"',
  ])('is open: %s', (rules) => expect(openUsers([rules])).toEqual(['app']));

  it.each([
    'app on +@all',
    'app nopass +@all',
    'app on nopass >secret +@all',
    'app on nopass #0123 +@all',
    'app on nopass resetpass +@all',
    'app on nopass +@all reset',
    'app on nopass +@all -@all +ping',
  ])('is closed: %s', (rules) => expect(openUsers([rules])).toEqual([]));

  it('overrides `requirepass` if it is the default user', () => {
    expect(openUsers([], '')).toEqual(['default']);
    expect(openUsers(['default off'], '')).toEqual([]);
    expect(openUsers(['default on nopass +@all'])).toEqual(['default']);
  });
});

describe('a line of pg_hba.conf', () => {
  const methodsIn = (text: string) =>
    rulesIn(text).flatMap((rule) => methodWithoutLogin(rule) ?? []);

  it.each([
    'host all all samenet trust',
    'hostssl all all ::/0 trust # clientcert=verify-full',
    'host all all 10.0.0.0 255.0.0.0 trust\r\n',
    'host "a b", c "#" all \\\n "trust"',
    'host all all 127.0.0.1/0 trust',
    'host all all 127.0.0.1 0.0.0.0 trust',
    'hostnossl all all .example.org ident map=staff',
  ])('admits other machines without a login: %j', (text) =>
    expect(methodsIn(text)).toHaveLength(1),
  );

  it.each([
    'local all all trust',
    '# host all all all trust',
    'host all all 127.0.0.1/32 trust\nhost all all ::1/128 trust\nhost all all samehost trust',
    'host all all 127.0.0.1 255.255.255.255 trust',
    'host trust trust all scram-sha-256',
    'hostssl all all all trust clientcert=verify-full',
  ])('does not: %j', (text) => expect(methodsIn(text)).toEqual([]));
});

it.each([
  ['match from any for any action "out"', true],
  ['all = "any"\nmatch for $all \\\n from $all action out', true],
  ['match for any action "out"', false],
  ['match from any auth for any action "out"', false],
  ['match from any for any action "keep"', false],
  ['match from any for domain example.org action "out"', false],
])('OpenSMTPD with %j is an open relay: %s', (rule, isOpen) => {
  expect(opening(`action "out" relay\naction "keep" maildir\n${rule}`) !== null).toBe(isOpen);
});
