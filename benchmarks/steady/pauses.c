/*
 * pauses FILE: appends a line with the milliseconds whenever its processor ran nothing for more than 20 ms. It sleeps
 * for a millisecond at a time and stands above all others (`chrt -f`), so what keeps it waiting is a hypervisor, or
 * the kernel's limit on real-time processes, and no daemon could have done anything about it.
 */
#include <stdio.h>
#include <time.h>

static double now_ms(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1e3 + t.tv_nsec / 1e6;
}

int main(int argc, char **argv) {
  const struct timespec pause = {.tv_nsec = 1000000};
  FILE *file = argc == 2 ? fopen(argv[1], "a") : NULL;
  if (!file) return 2;
  for (double before = now_ms();;) {
    nanosleep(&pause, NULL);
    double now = now_ms();
    if (now - before > 21) {
      fprintf(file, "%.0f\n", now - before - 1);
      fflush(file);
    }
    before = now_ms();
  }
}
