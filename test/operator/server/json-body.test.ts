/** No value of a request is changed in silence. */
import { expect, it } from 'vitest';
import { parseBody, textAsSent } from '../../../src/operator/server/json-body.ts';

it.each(['1.10', '8.0', '1e3', '1E+2', '-0', '0.5', '9007199254740991', '"\\u00e9"'])(
  '%s keeps its value and its spelling, wherever it stands',
  (value) => {
    for (const text of [`{"a":${value}}`, `[${value}]`, `{"a":[1,\n ${value}]}`]) {
      const body = parseBody(text);
      expect(body).toEqual(JSON.parse(text));
      expect(textAsSent(body)).toBe(text.replace('\n ', '').replace('\\u00e9', 'é'));
    }
  },
);

it.each([
  ['12345678901234567890', 'would be rounded to 12345678901234567000'],
  ['-9007199254740993', 'would be rounded'],
  ['0.10000000000000000001', 'would be rounded to 0.1'],
  ['1e400', 'would be rounded to Infinity'],
  ['1e-400', 'would be rounded to 0'],
  ['"\\ud800"', 'half of a surrogate pair'],
])('%s is refused', (value, cause) => {
  expect(() => parseBody(`{"id": ${value}}`)).toThrow(cause);
});
