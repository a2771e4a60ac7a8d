/*
 * stall-meter LIMIT_MS: prints how many milliseconds a thread did not run, whenever that was LIMIT_MS or more.
 * Each CPU has a thread, because a hypervisor may stop only one of them.
 */
#define _GNU_SOURCE
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { LOOKS_IN_A_LIMIT = 5 };

static long limit_ms;

static long now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void *measure(void *cpu) {
  cpu_set_t only;
  CPU_ZERO(&only);
  CPU_SET((long)cpu, &only);
  sched_setaffinity(0, sizeof only, &only);
  long pause_ms = limit_ms / LOOKS_IN_A_LIMIT;
  for (long before = now_ms(), after;; before = after) {
    usleep(1000 * pause_ms);
    after = now_ms();
    if (after - before - pause_ms >= limit_ms) dprintf(STDOUT_FILENO, "%ld\n", after - before - pause_ms);
  }
  return NULL;
}

int main(int argc, char **argv) {
  cpu_set_t allowed;
  limit_ms = argc == 2 ? atol(argv[1]) : 0;
  if (limit_ms < LOOKS_IN_A_LIMIT || sched_getaffinity(0, sizeof allowed, &allowed)) {
    fputs("usage: stall-meter LIMIT_MS\n", stderr);
    return 2;
  }
  for (long cpu = 0; cpu < CPU_SETSIZE; cpu++) {
    pthread_t thread;
    if (CPU_ISSET(cpu, &allowed) && pthread_create(&thread, NULL, measure, (void *)cpu)) return 1;
  }
  pause();
}
