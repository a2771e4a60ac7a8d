/** What goes into the kernel's log, played by a file. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { tellKernel } from '../../../src/linux/host/kernel-log.ts';
import { suiteScratch } from '../../tools/scratch.ts';

const directory = suiteScratch('holdfast-kmsg-');

describe('a line for the kernel', () => {
  it('is critical, names the program, and ends', () => {
    const path = join(directory, 'kmsg');
    tellKernel('the machine is reset in 5 s', path);
    expect(readFileSync(path, 'utf8')).toBe('<2>holdfast: the machine is reset in 5 s\n');
  });

  it('that cannot be written hinders nobody', () => {
    expect(() => tellKernel('never mind', join(directory, 'none', 'kmsg'))).not.toThrow();
  });
});
