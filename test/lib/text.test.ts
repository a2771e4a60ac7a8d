import { expect, test } from 'vitest';
import { decodeText, textOf } from '../../src/lib/text.ts';

test('UTF-8 is read as it is, without its byte order mark', () => {
  const text = 'Paßwört \uFFFD 😀\r\n';
  expect(textOf(Buffer.from(text), 'f')).toBe(text);
  expect(textOf(Buffer.from(`\uFEFF${text}`), 'f')).toBe(text);
});

test.each([
  ['Latin-1', Buffer.from('Paßwört', 'latin1')],
  ['UTF-16', Buffer.from('\uFEFFshop', 'utf16le')],
  ['a file that ends within a character', Buffer.from('ö').subarray(0, 1)],
])('%s is refused by its name, and leaves nothing behind for the next file', (_, bytes) => {
  expect(decodeText(bytes)).toEqual({ ok: false, error: { code: 'NOT_UTF8' } });
  expect(() => textOf(bytes, '/etc/shop.env')).toThrow('/etc/shop.env is not encoded in UTF-8');
  expect(textOf(Buffer.from('\uFEFFa'), 'f')).toBe('a');
});
