/** Counts what all routers of this process do, until the test ends. */
import { onTestFinished, vi } from 'vitest';
import { Router } from '../../../src/mesh/routing/router.ts';

export function countTraffic() {
  const [send, receive] = [
    vi.spyOn(Router.prototype, 'send'),
    vi.spyOn(Router.prototype, 'receive'),
  ];
  onTestFinished(() => {
    send.mockRestore();
    receive.mockRestore();
  });
  return () => {
    const sent = send.mock.results.map(({ value }) => value.copies);
    const count = (fate: string) =>
      receive.mock.results.filter(({ value }) => (value.why ?? value.kind) === fate).length;
    return {
      copiesSent: sent.flat().length,
      undeliverable: sent.filter((copies) => copies.length === 0).length,
      delivered: count('deliver'),
      duplicates: count('duplicate'),
      forwarded: count('forward'),
    };
  };
}
