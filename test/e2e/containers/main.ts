/**
 * `npm run containers [-- COMMAND …]`: starts an engine, and builds the images. Then it runs the command in an
 * environment that names them, and takes everything away again. The default is this folder's part of the tier
 * `release`.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { enterSandbox, whyNoSandbox } from '../../tools/sandbox/sandbox.ts';
import { Engine } from './engine/engine.ts';
import {
  buildImage,
  buildPreviousImage,
  ensureBaseImage,
  IMAGE,
  PREVIOUS_IMAGE,
  root,
} from './engine/images.ts';

enterSandbox();
const began = performance.now();
const say = (line: string): void => {
  console.error(`${((performance.now() - began) / 1_000).toFixed(0).padStart(4)} s  ${line}`);
};

const VITEST = [
  join(root, 'node_modules/.bin/vitest'),
  'run',
  '--project=release',
  import.meta.dirname,
];

function run(argv: readonly string[], environment: object): Promise<number> {
  const [file = '', ...args] = argv;
  const child = spawn(file, args, {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, ...environment },
  });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => child.kill(signal));
  }
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code) => resolve(code ?? 1));
  });
}

const why = whyNoSandbox();
if (why !== null) {
  say(`the containers need root on Debian 12, but ${why}`);
  process.exitCode = 1;
} else {
  const engine = await Engine.start(say);
  try {
    say(`engine: ${engine.host}`);
    ensureBaseImage(engine, say);
    buildImage(engine, say);
    say('image built');
    await buildPreviousImage(engine, say);
    const argv = process.argv.slice(2);
    process.exitCode = await run(argv.length === 0 ? VITEST : argv, {
      ...engine.environment,
      HOLDFAST_IMAGE: IMAGE,
      HOLDFAST_PREVIOUS_IMAGE: PREVIOUS_IMAGE,
      HOLDFAST_ENGINE_NAMESPACE: engine.namespace,
      TESTCONTAINERS_RYUK_DISABLED: 'true',
    });
  } finally {
    await engine.stop();
    say('engine gone');
  }
}
