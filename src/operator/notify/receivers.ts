/**
 * Delivers one notification to a webhook, a program or syslog. The outbox does the retries.
 *
 * A receiver's name and the `detail` of its errors reach every reader of `status`, and the other receivers. The path
 * of a webhook is a password, and the arguments of a command may contain one. So the name has only the host or the
 * program, and the `detail` only numbers and codes.
 */
import http from 'node:http';
import { basename } from 'node:path';
import type { NotificationConfig } from '../../config/types.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { formsOf, hideWords } from '../../lib/secrets.ts';
import { shortened } from '../../lib/shortened.ts';
import { readSecretFile } from '../../linux/host/secret-file.ts';
import { run } from '../../linux/process/run.ts';
import { withoutRights } from '../../linux/process/user.ts';
import type { Notification, Severity } from './notification.ts';
import type { Receiver } from './outbox.ts';

const WEBHOOK_LIMIT_MS = 10_000;
const COMMAND_LIMIT_MS = 30_000;
const LONGEST_NAME = 80;

/**
 * `at` is the place in `notifications:`, from 0. It tells two webhooks of one host apart.
 * @throws HoldfastError SECRET_FILE_EXPOSED, SECRET_FILE_UNREADABLE, PATH_NOT_TRUSTED
 */
export async function receiverOf({ target, least }: NotificationConfig, at = 0): Promise<Receiver> {
  const named = (what: string) => `receiver ${at + 1} (${shortened(what, LONGEST_NAME)})`;
  switch (target.kind) {
    case 'webhook': {
      const { url, tokenFile } = target;
      const token = tokenFile === null ? null : await readSecretFile(tokenFile);
      return { name: named(`webhook ${new URL(url).host}`), least, deliver: webhook(url, token) };
    }
    case 'command': {
      const [program = ''] = target.argv;
      // A whole command line may stand in the first word by mistake.
      const what = /^[\w./+-]+$/.test(program) ? `command ${basename(program)}` : 'command';
      return { name: named(what), least, deliver: command(target.argv) };
    }
    case 'syslog':
      return { name: named('syslog'), least, deliver: syslog };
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
    }).catch((error: NodeJS.ErrnoException) => {
      throw failure(
        options.signal.aborted ? lateText(WEBHOOK_LIMIT_MS) : (error.code ?? error.name),
      );
    });
    response.destroy();
    const status = response.statusCode ?? 0;
    if (status >= 200 && status < 300) return;
    const never = status >= 400 && status < 500 && !TRY_AGAIN.includes(status);
    const code = never ? 'NOTIFICATION_REFUSED' : 'NOTIFICATION_FAILED';
    throw new HoldfastError(code, { detail: `HTTP status ${status}` });
  };
}

/** The notification comes on standard input, as one line of JSON. */
function command(argv: readonly string[]): Receiver['deliver'] {
  const secrets = argv.slice(1).flatMap(formsOf);
  return (notification, signal) =>
    execute(
      [...withoutRights(), ...argv],
      { signal, input: `${JSON.stringify(notification)}\n` },
      secrets,
    );
}

/** Facility and level, as in syslog(3). */
const PRIORITIES: Readonly<Record<Severity, string>> = {
  info: 'daemon.notice',
  warning: 'daemon.warning',
  critical: 'daemon.crit',
};

async function syslog(notification: Notification, signal: AbortSignal): Promise<void> {
  const { severity, text, id } = notification;
  // Where systemd is not the init system, logger(1) otherwise succeeds although no daemon listens.
  const argv = [
    'logger',
    '--socket-errors=on',
    '--tag',
    'holdfast',
    '--priority',
    PRIORITIES[severity],
  ];
  await execute([...argv, '--', `${text} [${id}]`], { signal });
}

/** The program's `stderr` is only for the daemon's log. */
async function execute(
  argv: readonly string[],
  options: { readonly signal: AbortSignal; readonly input?: string },
  secrets: readonly string[] = [],
): Promise<void> {
  const { status, stderr } = await run(argv, {
    ...options,
    timeoutMs: COMMAND_LIMIT_MS,
    keep: 'end',
  }).catch((error: NodeJS.ErrnoException) => {
    throw failure(
      hasCode(error, 'COMMAND_TIMED_OUT') ? lateText(COMMAND_LIMIT_MS) : (error.code ?? error.name),
    );
  });
  if (status !== 0)
    throw failure(`exit status ${status}`, { stderr: hideWords(stderr, secrets).slice(0, 200) });
}

function failure(detail: string, more: object = {}): HoldfastError {
  return new HoldfastError('NOTIFICATION_FAILED', { detail, ...more });
}

export function lateText(limitMs: number): string {
  return `no answer within ${limitMs / 1_000} s`;
}
