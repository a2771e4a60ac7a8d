import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkNode } from '../../config/package/pinned-node.ts';

test('a package takes the installed Node, and no other program', () => {
  checkNode(join(import.meta.dirname, '../../node_modules/node/bin/node'));
  expect(() => checkNode('/bin/sh')).toThrow('unknown SHA-256');
});
