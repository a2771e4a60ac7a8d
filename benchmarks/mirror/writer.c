/*
 * writer fdatasync|dsync FILE COUNT: overwrites COUNT blocks of 4 KiB, one after the other, as a database writes its
 * log. Each block is durable before the next one begins. Prints the microseconds that each one took.
 *   fdatasync  pwrite, then fdatasync: the default of PostgreSQL
 *   dsync      pwrite with O_DIRECT and O_DSYNC
 */
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { BLOCK = 4096 };

static long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int main(int argc, char **argv) {
  static _Alignas(BLOCK) char block[BLOCK];
  if (argc != 4) errx(2, "usage: writer fdatasync|dsync FILE COUNT");
  int is_dsync = strcmp(argv[1], "dsync") == 0;
  int file = open(argv[2], O_WRONLY | (is_dsync ? O_DIRECT | O_DSYNC : 0));
  if (file < 0) err(1, "%s", argv[2]);
  memset(block, 'x', BLOCK);
  for (long i = 0; i < atol(argv[3]); i++) {
    long began_us = now_us();
    if (pwrite(file, block, BLOCK, i * BLOCK) != BLOCK) err(1, "pwrite");
    if (!is_dsync && fdatasync(file) != 0) err(1, "fdatasync");
    printf("%ld\n", now_us() - began_us);
  }
  return 0;
}
