/*
 * User-mode Linux can lose an interrupt. A guest then waits for a finished disk request until it sends another one.
 *
 * The kernel fetches its interrupts as a batch of edge-triggered events, into one global array. A nested interrupt
 * fetches into the same array, and overwrites the events that still wait there. Preloaded, this hands out one event
 * at a time. The kernel asks again until it gets none.
 *
 * Reference: epoll(7); Linux arch/um/kernel/irq.c and arch/um/os-Linux/irq.c.
 */
#include <stddef.h>
#include <sys/epoll.h>

int epoll_wait(int descriptor, struct epoll_event *events, int room, int timeout_ms) {
  (void)room;
  return epoll_pwait(descriptor, events, 1, timeout_ms, NULL);
}
