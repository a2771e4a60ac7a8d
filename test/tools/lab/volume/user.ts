/** Runs `user.c` in a guest, and reads its notes on the host. The notes survive a crash of the guest. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GFS2 } from '../../sandbox/needs.ts';
import { provide } from '../../sandbox/packages.ts';
import { installProgram } from '../c-program.ts';
import { clientAddress } from '../kernel/network.ts';
import type { Lab, Machine } from '../lab.ts';

export type Way =
  'append' | 'flock' | 'fcntl' | 'draft' | 'read' | 'map' | 'path' | 'probe' | 'stamp';
/** The times are the host's wall clock, to within a few milliseconds. */
export type Note = { readonly value: number; readonly beganAt: number; readonly endedAt: number };

/** Installs the tools of GFS2, and gives each node `/lab/user`. */
export async function installUser(lab: Lab, say: (line: string) => void): Promise<void> {
  provide(GFS2, say);
  await installProgram(lab, join(import.meta.dirname, 'user.c'));
}

/** Returns shell words for the front of a command. They set the clock of a guest, which may be half a second off. */
export function shareClock(lab: Lab): string {
  const server =
    "net.createServer((peer) => peer.on('error', () => {}).end(String(Date.now()))).listen(37)";
  lab.client.spawn([process.execPath, '-e', server]);
  return `/lab/user clock ${clientAddress(3)}`;
}

let count = 0;

export class User {
  readonly guest: Machine;
  readonly way: Way;
  readonly file: string;
  readonly name: string;

  constructor(guest: Machine, way: Way, file: string) {
    this.guest = guest;
    this.way = way;
    this.file = file;
    this.name = `${guest.name}-${way}-${++count}`;
  }

  /** @param before shell words in front of the program */
  async start(before = ''): Promise<void> {
    const { guest, way, file, name } = this;
    writeFileSync(join(guest.share, name), '');
    await guest.ok(
      `${before} /lab/user ${way} ${file} ${name} >>/lab/${name} 2>&1 & echo $! >/run/${name}`,
    );
  }

  async kill(): Promise<void> {
    if (this.guest.isOn) await this.guest.exec(`read pid </run/${this.name} && kill -9 $pid`);
  }

  get output(): string {
    return readFileSync(join(this.guest.share, this.name), 'utf8');
  }

  get notes(): readonly Note[] {
    return Array.from(
      this.output.matchAll(/^(\d+) (\d+) (\d+)\n/gm),
      ([, value, began, ended]) => ({
        value: Number(value),
        beganAt: Number(began),
        endedAt: Number(ended),
      }),
    );
  }
}
