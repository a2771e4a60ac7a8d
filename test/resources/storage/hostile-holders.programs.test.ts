import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe } from 'vitest';
import { requireKernel } from '../../linux/support/kernel.ts';
import { COMPILER } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { detachLoops, reportsOf, testEach } from '../support/namespaced.ts';
import { must } from '../support/shell.ts';

const beside = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const RUNNER = beside('../../tools/contract/hostile-holders-runner.ts');
/** A stop may signal suspects, so it must not see the machine's processes. The shell reaps the orphans. */
const OWN_PROCESSES = ['--pid', '--kill-child', '--mount-proc', 'sh', '-c', '"$@"; exit', 'sh'];

await requireKernel('namespaces', 'FUSE');
await provide(COMPILER);
const directory = suiteScratch('holdfast-holders-');
chmodSync(directory, 0o755);
must('gcc', '-pthread', '-o', join(directory, 'holder'), beside('../support/holder.c'));
const reports = await reportsOf(RUNNER, [directory], 300_000, OWN_PROCESSES);

afterAll(() => detachLoops(directory));

describe('a user without rights holds a mount', () => testEach(reports));
