/*
 * stamper OFFSET DEVICE...: the application that writes stamps to every disk of its group, from byte OFFSET on.
 * `stamp.ts` reads them. Two threads for each disk write past the page cache, so that some writes are on their way when
 * the owner fails. A third writes into the cache, so that the kernel still has some when this process is gone.
 *
 * It goes on after an error, as a careless program would. It is in C because a guest needs seconds to start Node.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { BLOCK_BYTES = 4096, LANES = 3, CACHED_LANE = 2, SLOTS = 4, PACE_US = 40000, MOST_DISKS = 8 };

struct stamp {
  char magic[8];
  uint32_t epoch, node;
  double monotonic_ms;
  /* The bits of the three fields above, mixed. A stamp that is read in the middle of its write fails this. */
  uint32_t sum;
};

struct lane {
  int number, device;
};

static uint32_t epoch, node;
static off_t area;

static void *write_stamps(void *argument) {
  const struct lane *lane = argument;
  struct stamp *stamp = memset(aligned_alloc(BLOCK_BYTES, BLOCK_BYTES), 0, BLOCK_BYTES);
  off_t first_slot = ((node - 1) * LANES + lane->number) * SLOTS;
  for (unsigned count = 0;; count++, usleep(PACE_US)) {
    struct timespec now;
    uint32_t halves[2];
    clock_gettime(CLOCK_MONOTONIC, &now);
    *stamp = (struct stamp){.epoch = epoch, .node = node, .monotonic_ms = now.tv_sec * 1e3 + now.tv_nsec / 1e6};
    memcpy(stamp->magic, "HFSTAMP2", sizeof stamp->magic);
    memcpy(halves, &stamp->monotonic_ms, sizeof halves);
    stamp->sum = (epoch << 16) ^ node ^ halves[0] ^ halves[1];
    if (pwrite(lane->device, stamp, BLOCK_BYTES, area + (first_slot + count % SLOTS) * BLOCK_BYTES) < 0)
      fprintf(stderr, "stamper: epoch %u: %m\n", epoch);
  }
  return NULL;
}

int main(int argc, char **argv) {
  static struct lane lanes[MOST_DISKS][LANES];
  epoch = atol(getenv("HOLDFAST_EPOCH") ?: "");
  if (argc < 3 || argc > 2 + MOST_DISKS || !epoch || sscanf(getenv("HOLDFAST_NODE") ?: "", "node%u", &node) != 1) {
    fputs("usage: HOLDFAST_EPOCH=N HOLDFAST_NODE=nodeN stamper OFFSET DEVICE...\n", stderr);
    return 2;
  }
  area = atoll(argv[1]);
  for (int disk = 0; disk < argc - 2; disk++) {
    for (int number = 0; number < LANES; number++) {
      pthread_t thread;
      struct lane *lane = &lanes[disk][number];
      *lane = (struct lane){number, open(argv[2 + disk], O_WRONLY | (number == CACHED_LANE ? 0 : O_DIRECT))};
      if (lane->device < 0 || pthread_create(&thread, NULL, write_stamps, lane)) {
        perror(argv[2 + disk]);
        return 1;
      }
    }
  }
  pause();
}
