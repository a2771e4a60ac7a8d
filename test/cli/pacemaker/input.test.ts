/** Durations, values, line ends and limits of the import's input. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { translate } from '../../../src/cli/pacemaker/translate.ts';
import { adviceOn, imported } from './imported.ts';

describe('a duration', () => {
  const withOperation = (operation: string) => {
    const result = imported(`primitive p Dummy op ${operation}`);
    return { resource: result.groups[0]?.resources[0], advice: adviceOn(result, 'p') };
  };

  it.each([
    ['90', '90s'],
    ['" 90 SEC"', '90s'],
    ['2minutes', '120s'],
    ['2m', '120s'],
    ['1hr', '3600s'],
    ['1500msec', '1.5s'],
    ['2000000us', '2s'],
    ['20.0s', '20s'],
    ['PT1M30S', '90s'],
    ['P0DT1H', '3600s'],
  ])('%s is converted', (written, interval) => {
    expect(withOperation(`monitor interval=${written}`)).toMatchObject({
      resource: { 'monitor-interval': interval },
      advice: '',
    });
  });

  it.each(['2.5min', 'PT2M30S'])(
    '%s, which Pacemaker misreads as a timeout, is converted and named',
    (written) => {
      const { resource, advice } = withOperation(`stop interval=0 timeout=${written}`);
      expect(resource?.['stop-timeout']).toBe('150s');
      expect(advice).toContain(`op stop timeout=${written}`);
    },
  );

  it.each(['1d', 'soon', '-5', 'pt5m', '1,5s'])('%s is named', (written) => {
    expect(withOperation(`stop timeout=${written}`).advice).toContain(
      `${written} is no valid duration`,
    );
    expect(withOperation(`monitor interval=${written}`).advice).toContain('op monitor interval');
  });
});

it.each(['0027', '1.10', 'True', '0x10', '12345678901234567890', '~', '', ' a ', 'a: #b', 'Größe'])(
  'the parameter %j reaches the agent as it was written',
  (value) => {
    const set = `<instance_attributes><nvpair name="x" value="${value}"/></instance_attributes>`;
    const xml = `xml <primitive id="p" class="ocf" provider="own" type="thing">${set}</primitive>`;
    for (const statement of [xml, `primitive p ocf:own:thing params x="${value}"`])
      expect(imported(statement).groups[0]?.resources[0]?.['parameters']).toEqual({ x: value });
  },
);

it.each(['\r\n', '\r', ' \n'])('the line end %j gives the same result', (end) => {
  const crm = readFileSync(join(import.meta.dirname, 'shop.crm'), 'utf8');
  expect(translate(crm.replaceAll('\n', end))).toEqual(translate(crm));
});

it('UTF-16 without a byte order mark is refused with that cause', () => {
  expect(() => translate(Buffer.from('node alpha', 'utf16le').toString())).toThrow(/UTF-16/);
});

it('a mistake in a statement is refused with its line', () => {
  expect(() => imported('primitive p Dummy \\\n params a="b')).toThrow(/line 3: a quote/);
});

it('1,001 groups are refused with their limit', () => {
  const primitives = Array.from({ length: 1_001 }, (_, at) => `primitive p${at} Dummy`);
  expect(() => imported(...primitives)).toThrow(
    /TOO_MANY_GROUPS.*1,001 groups.*limit for a cluster is 1,000/,
  );
});

it('a group that cannot fit into a definition is listed with that limit', () => {
  const ids = Array.from({ length: 400 }, (_, at) => `p${at}`);
  const { listed } = imported(
    ...ids.map((id) => `primitive ${id} Dummy`),
    `group all ${ids.join(' ')}`,
  );
  expect(listed).toHaveLength(400);
  expect(listed[0]?.advice).toContain('48 KiB');
});

it('elements that lie too deep are refused with their limit', () => {
  const deep = `<configuration>${'<rule>'.repeat(5_000)}${'</rule>'.repeat(5_000)}</configuration>`;
  expect(() => translate(deep)).toThrow(/IMPORT_TOO_LARGE.*64 levels/);
});
