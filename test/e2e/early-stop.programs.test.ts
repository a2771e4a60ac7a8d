/** `systemctl stop` meets a daemon that has not read its configuration yet. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { successionPathOf } from '../../src/lease/guardian/argv.ts';
import { HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { writeSoundLog } from './support/spoiled.ts';
import { LIMIT_MS, workspace } from './support/workspace.ts';

/** Sends the signal when the launcher asks for the command line, which comes before all other code. */
const STOP_AT_FIRST_IMPORT = `import { registerHooks } from 'node:module';
registerHooks({
  resolve(specifier, context, next) {
    if (specifier === './cli/main.ts') process.kill(process.pid, 'SIGTERM');
    return next(specifier, context);
  },
});`;

test.each([
  ['completes its start and stops gracefully if groups may wait', true, 0],
  ['dies if no group waits', false, 'SIGTERM'],
])(
  'a daemon that is stopped before it loads its code %s',
  async (_, isOffered, end) => {
    const place = await workspace();
    onTestFinished(() => place.down());
    await writeSoundLog(place);
    if (isOffered) writeFileSync(successionPathOf(place.config.socketOf('node1')), '');
    const hook = join(place.directory, 'hook.mjs');
    writeFileSync(hook, STOP_AT_FIRST_IMPORT);
    const argv = ['--import', hook, HOLDFAST, ...place.runArguments('node1')];
    const daemon = spawn(process.execPath, argv, { env: place.environment, stdio: 'ignore' });
    const [status, signal] = await once(daemon, 'exit');
    expect(status ?? signal).toBe(end);
  },
  LIMIT_MS,
);
