/** Requests by a process of another user: the kernel says whose they are. Only root can become another user. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

export type Request = {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The answer has no end: what came until this text is taken for it. */
  readonly until?: string;
};
export type Told = { readonly status: number; readonly text: string };

const SCRIPT = `
const { request } = require('node:http');
const ask = ({ socketPath, method, path, headers = {}, until }) => new Promise((resolve) => {
  const outgoing = request({ socketPath, method, path, headers, agent: false }, (answer) => {
    let text = '';
    const end = () => { resolve({ status: answer.statusCode, text }); outgoing.destroy(); };
    answer.setEncoding('utf8').on('end', end).on('data', (chunk) => {
      text += chunk;
      if (until !== undefined && text.includes(until)) end();
    });
  });
  outgoing.on('error', () => resolve({ status: 0, text: '' })).end();
});
Promise.all(JSON.parse(process.argv[1]).map(ask)).then((all) => console.log(JSON.stringify(all)));`;

export async function askAs(
  { uid, gid }: { readonly uid: number; readonly gid: number },
  socketPath: string,
  requests: readonly Request[],
): Promise<readonly Told[]> {
  const asked = JSON.stringify(requests.map((request) => ({ socketPath, ...request })));
  const stdio = ['ignore', 'pipe', 'inherit'] as const;
  const child = spawn(process.execPath, ['-e', SCRIPT, asked], {
    uid,
    gid,
    stdio: [...stdio],
    cwd: '/',
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [told] = await Promise.all([text(child.stdout), once(child, 'close')]);
  return JSON.parse(told) as readonly Told[];
}
