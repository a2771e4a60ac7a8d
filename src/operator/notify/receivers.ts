/** Delivers one notification to a webhook, a program or syslog. The outbox does the retries. */
import http from 'node:http';
import type { NotificationConfig } from '../../config/types.ts';
import { HoldfastError } from '../../lib/error.ts';
import { readSecretFile } from '../../linux/host/secret-file.ts';
import { run } from '../../linux/process/run.ts';
import { withoutRights } from '../../linux/process/user.ts';
import type { Notification, Severity } from './notification.ts';
import type { Receiver } from './outbox.ts';

const WEBHOOK_LIMIT_MS = 10_000;
const COMMAND_LIMIT_MS = 30_000;

/** @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE, PATH_NOT_TRUSTED */
export async function receiverOf({ target, least }: NotificationConfig): Promise<Receiver> {
  switch (target.kind) {
    case 'webhook': {
      const { url, tokenFile } = target;
      const token = tokenFile === null ? null : await readSecretFile(tokenFile);
      const deliver = webhook(url, token);
      return { name: new URL(url).host, least, deliver };
    }
    case 'command': {
      const { argv } = target;
      return { name: argv[0] ?? '', least, deliver: command(argv) };
    }
    case 'syslog':
      return { name: 'syslog', least, deliver: syslog };
  }
}

/** These client errors are temporary. Any other 4xx status is final. */
const TRY_AGAIN: readonly number[] = [408, 425, 429];

function webhook(url: string, token: string | null): Receiver['deliver'] {
  return async (notification, signal) => {
    // The first `fetch` would load a large library into the event loop that renews the leases.
    const { request } = new URL(url).protocol === 'https:' ? await import('node:https') : http;
    const options = {
      method: 'POST',
      agent: false,
      signal: AbortSignal.any([signal, AbortSignal.timeout(WEBHOOK_LIMIT_MS)]),
      headers: {
        'content-type': 'application/json',
        'user-agent': 'holdfast',
        'idempotency-key': notification.id,
        ...(token === null ? {} : { authorization: `Bearer ${token}` }),
      },
    };
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      request(url, options, resolve).on('error', reject).end(JSON.stringify(notification));
    });
    response.destroy();
    const status = response.statusCode ?? 0;
    if (status >= 200 && status < 300) return;
    const never = status >= 400 && status < 500 && !TRY_AGAIN.includes(status);
    const code = never ? 'NOTIFICATION_REFUSED' : 'NOTIFICATION_FAILED';
    throw new HoldfastError(code, { status });
  };
}

/** The notification comes on standard input, as one line of JSON. */
function command(argv: readonly string[]): Receiver['deliver'] {
  return (notification, signal) =>
    execute([...withoutRights(), ...argv], { signal, input: `${JSON.stringify(notification)}\n` });
}

/** Facility and level, as in syslog(3). */
const PRIORITIES: Readonly<Record<Severity, string>> = {
  info: 'daemon.notice',
  warning: 'daemon.warning',
  critical: 'daemon.crit',
};

async function syslog(notification: Notification, signal: AbortSignal): Promise<void> {
  const { severity, text, id } = notification;
  const argv = ['logger', '--tag', 'holdfast', '--priority', PRIORITIES[severity], '--'];
  await execute([...argv, `${text} [${id}]`], { signal });
}

async function execute(argv: readonly string[], options: { signal: AbortSignal; input?: string }) {
  const { status, stderr } = await run(argv, { ...options, timeoutMs: COMMAND_LIMIT_MS });
  if (status === 0) return;
  throw new HoldfastError('NOTIFICATION_FAILED', { status, stderr: stderr.slice(0, 200) });
}
