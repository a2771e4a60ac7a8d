/**
 * A guardian whose daemon has ended hands its groups to the guardian of the next daemon. So each restart also replaces
 * the guardian, and a group is never without one. The two talk over a Unix socket, in lines:
 *
 * 1. The old guardian sends the `register` message of each group and volume, and an empty line.
 * 2. The new one guards these groups with the same deadlines, and answers `taken`.
 * 3. The old one lets go. It sends the name of each group that it has not begun to tear down, and an empty line.
 *
 * The new guardian tears down each group that step 3 does not confirm. A newer release must still speak this protocol.
 *
 * The new guardian asks only once, and the old one may be too late for that. Its groups would then run beside a daemon
 * that does not know them, and that cannot end their lease after a pause of the machine (P4). So each guardian leaves a
 * mark after it has asked. A guardian that finds the mark of another one is *overtaken*, and tears its groups down.
 */
import { once } from 'node:events';
import { lstatSync, rmSync, symlinkSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { linkOf } from '../../linux/kernel-files.ts';
import type { Guardian } from './guardian.ts';
import { LONGEST_STAY_MS } from './messages.ts';
import { parseMessage } from './parse.ts';
import type { VolumeGuard } from './volume-guard.ts';

const TAKEN = 'taken';
const SILENCE_LIMIT_MS: Millis = 5_000;
const LOOK_EVERY_MS: Millis = 20;

type Offer = {
  readonly path: string;
  readonly clock: Clock;
  readonly volumes?: VolumeGuard;
  readonly listening: () => void;
  /** A successor has connected. */
  readonly found: () => void;
  readonly isOvertaken: () => boolean;
};

/** Resolves when each group is handed over or its teardown has begun. @throws an error of listen(2) */
export async function offerGroups(
  guardian: Guardian,
  { path, clock, volumes, listening, found, isOvertaken }: Offer,
): Promise<void> {
  const server = createServer((socket) => {
    found();
    socket.write(
      paragraph(
        [...guardian.groups, ...(volumes?.registered ?? [])].map((registration) =>
          JSON.stringify(registration),
        ),
      ),
    );
    linesOf(socket).once('line', (line) => {
      if (line === TAKEN) volumes?.release();
      socket.end(line === TAKEN ? paragraph(guardian.release()) : '');
    });
  });
  if (isOwnSocket(path)) rmSync(path);
  // The messages hold secrets, so no other user may connect.
  const mask = process.umask(0o177);
  server.listen(path);
  process.umask(mask);
  await once(server, 'listening');
  listening();
  const untilMs = clock.now() + LONGEST_STAY_MS;
  // `systemctl stop` removes the socket. No successor can find this guardian then, so it waits for none.
  await untilUnregistered(guardian, clock, () => isOvertaken() || !isOwnSocket(path));
  while (volumes?.registered.length && isOwnSocket(path) && clock.now() < untilMs)
    await clock.after(LOOK_EVERY_MS);
  await once(server.close(), 'close');
}

export async function untilUnregistered(
  guardian: Guardian,
  clock: Clock,
  isOvertaken: () => boolean,
): Promise<void> {
  while (guardian.groups.length > 0 && !isOvertaken()) await clock.after(LOOK_EVERY_MS);
  for (const registration of guardian.groups) guardian.tearDown(registration);
}

/** Call it after `inheritGroups`. The mark is a symbolic link, which needs no free block. A failure is only logged. */
export function markAsNewest(path: string, log: (line: string) => void): void {
  try {
    rmSync(markOf(path), { force: true });
    symlinkSync(String(process.pid), markOf(path));
  } catch (error) {
    log(`cannot tell an earlier guardian that it is overtaken: ${String(error)}`);
  }
}

/** Whether another guardian has asked for groups at `path` since this process did. */
export function hasNewerGuardian(path: string): boolean {
  const mark = linkOf(markOf(path));
  // Without a mark, the next guardian may still come.
  return mark !== '' && mark !== String(process.pid);
}

function markOf(path: string): string {
  return `${path}.newest`;
}

/** Takes over the groups of a guardian that waits at `path`, if there is one. `hangs`: that one did not answer. */
export async function inheritGroups(
  guardian: Guardian,
  path: string,
  log: (line: string) => void,
  volumes?: VolumeGuard,
): Promise<'done' | 'hangs'> {
  if (!isOwnSocket(path)) return 'done';
  let hangs = false;
  const socket = connect(path).once('timeout', () => {
    hangs = true;
  });
  const lines = linesOf(socket)[Symbol.asyncIterator]();
  let confirmed: readonly string[] = [];
  try {
    // All or none: the old guardian must keep a list that this release cannot read.
    for (const registration of (await readParagraph(lines)).map(parseRegister)) {
      if (registration.kind === 'register') guardian.inherit(registration);
      else volumes?.register(registration);
    }
    socket.write(`${TAKEN}\n`);
    confirmed = await readParagraph(lines);
  } catch (error) {
    log(`the earlier guardian has handed nothing over: ${String(error)}`);
  }
  socket.destroy();
  for (const registration of guardian.groups)
    if (!confirmed.includes(registration.group)) guardian.tearDown(registration);
  return hangs ? 'hangs' : 'done';
}

/** Another user's socket could name any command as a step of a teardown. */
function isOwnSocket(path: string): boolean {
  const found = lstatSync(path, { throwIfNoEntry: false });
  return found?.isSocket() === true && found.uid === process.geteuid?.();
}

/** An error or a long silence ends the lines. */
function linesOf(socket: Socket) {
  const lines = createInterface({ input: socket }).on('error', () => socket.destroy());
  socket.setTimeout(SILENCE_LIMIT_MS, () => socket.destroy());
  socket.on('error', () => socket.destroy()).on('close', () => lines.close());
  return lines;
}

function paragraph(lines: readonly string[]): string {
  return [...lines, '', ''].join('\n');
}

async function readParagraph(lines: AsyncIterator<string>): Promise<readonly string[]> {
  const read: string[] = [];
  for (let next = await lines.next(); next.done !== true; next = await lines.next()) {
    if (next.value === '') return read;
    read.push(next.value);
  }
  throw new HoldfastError('PIPE_GARBLED', { line: 'missing' });
}

function parseRegister(line: string) {
  const message = parseMessage(line);
  if (message?.kind === 'register' || message?.kind === 'register-volume') return message;
  throw new HoldfastError('PIPE_GARBLED', { line: 'an unknown format' });
}
