import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { lowestLimitBytes } from '../../../src/linux/host/memory.ts';
import { scratch } from '../../tools/scratch.ts';

it.each([
  ['no group has a limit', { 'slice/unit/memory.max': 'max' }, Infinity],
  ['the unit has a soft limit', { 'slice/unit/memory.high': '5', 'slice/unit/memory.max': '7' }, 5],
  ['its slice has a lower one', { 'slice/unit/memory.max': '7', 'slice/memory.max': '6' }, 6],
  ['a container has one', { 'memory.max': '4' }, 4],
])('finds the lowest limit if %s', (_, files, expected) => {
  const hierarchy = scratch('hierarchy-');
  mkdirSync(`${hierarchy}/slice/unit`, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(`${hierarchy}/${name}`, text);
  expect(lowestLimitBytes(hierarchy, '/slice/unit')).toBe(expected);
});
