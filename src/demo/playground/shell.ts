/** Gives a second terminal the commands `holdfast`, `kill-node` and `revive-node`, as scripts on its PATH. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { messageOf } from '../../lib/error.ts';
import { argvOf, HOLDFAST } from '../programs.ts';
import type { Playground } from './playground.ts';

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** Returns the path of a file that any POSIX shell can source. */
export async function offerCommands(playground: Playground): Promise<string> {
  const { directory } = playground.cluster;
  const control = join(directory, 'control.sock');
  await once(controlServer(playground).listen(control), 'listening');
  const scripts = {
    holdfast: [process.execPath, HOLDFAST],
    'kill-node': [...argvOf('demo-control'), control, 'kill'],
    'revive-node': [...argvOf('demo-control'), control, 'revive'],
  };
  for (const [name, argv] of Object.entries(scripts)) {
    const command = argv.map(quoted).join(' ');
    writeFileSync(join(directory, name), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o700 });
  }
  const file = join(directory, 'env');
  const lines = [
    `export PATH=${quoted(directory)}:"$PATH"`,
    `export HOLDFAST_SOCKET=${quoted(playground.socket)}`,
  ];
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}

/** Answers `POST /kill/NODE` and `POST /revive/NODE`. Only this user can enter the directory of its socket. */
function controlServer(playground: Playground) {
  return createServer(({ url = '' }, response) => {
    const [, verb, node = ''] = url.split('/').map(decodeURIComponent);
    try {
      response.end(verb === 'kill' ? playground.kill(node) : playground.revive(node));
    } catch (error) {
      response.writeHead(400).end(messageOf(error));
    }
  });
}
