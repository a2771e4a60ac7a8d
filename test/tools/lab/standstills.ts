/**
 * Finds when a guest's kernel stands still, by pings to its own address. User-mode Linux can do that for most of a
 * second, and a story must not blame Holdfast for it. Holdfast never blocks that address.
 */
import { createInterface } from 'node:readline';
import { guestAddress } from './kernel/index.ts';
import type { Lab } from './lab.ts';

const INTERVAL_MS = 50;

export function watchStandstills(lab: Lab, id: number) {
  const words = ['ping', '-i', `${INTERVAL_MS / 1_000}`, guestAddress(id, 3)];
  const ping = lab.client.spawn(['busybox', ...words]);
  const echoes: number[] = [];
  createInterface({ input: ping.stdout }).on('line', () => echoes.push(Date.now()));
  return {
    stop: () => void ping.kill(),
    /** The longest time within a span of the wall clock for which an echo was overdue. */
    longestMs: (fromMs: number, untilMs: number): number =>
      echoes.reduce((longestMs, atMs, i) => {
        const dueMs = (echoes[i - 1] ?? atMs) + INTERVAL_MS;
        return Math.max(longestMs, Math.min(atMs, untilMs) - Math.max(dueMs, fromMs));
      }, 0),
  };
}
