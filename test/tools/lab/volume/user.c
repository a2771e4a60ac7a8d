/*
 * user WAY FILE NAME: a program that uses a volume in one way, until it is killed or gets an error. For each success it
 * prints "VALUE BEGAN ENDED", with times in milliseconds since 1970. It is C, because a guest runs several at once.
 *
 *   append           appends the line "NAME VALUE" and syncs it
 *   flock, fcntl     the same under that lock, at the offset that was the end: two holders overwrite each other
 *   draft            appends without a sync, so the kernel always has something to write back
 *   read, map, path  reads the first digit: from an open file, from a mapping without an open file, or by its name
 *   probe            asks fcntl who holds a lock; no signal ends that call
 *   stamp            writes a counter to the last block of a device, past every cache; it ignores errors
 *
 * user clock ADDRESS COMMAND...: sets the guest's clock to the time that the host tells there, and runs the command.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { BLOCK = 4096, PACE_US = 10000 };
static const char *way, *file, *name;

static int is(const char *one) { return strcmp(way, one) == 0; }

static long must(long result) {
  if (result < 0) err(1, "%s %s", way, file);
  return result;
}

static long now(void) {
  struct timespec time;
  clock_gettime(CLOCK_REALTIME, &time);
  return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void lock(int fd, int wanted) {
  struct flock whole = {.l_type = wanted ? F_WRLCK : F_UNLCK};
  if (is("flock")) must(flock(fd, wanted ? LOCK_EX : LOCK_UN));
  if (is("fcntl")) must(fcntl(fd, F_SETLKW, &whole));
}

static long write_line(int fd, long count) {
  char line[80];
  /* A kill can cut a write at the end of a page. The first newline keeps the next line apart from that piece. */
  int length = snprintf(line, sizeof line, "\n%s %ld\n", name, count);
  lock(fd, 1);
  if (!is("append")) must(lseek(fd, 0, SEEK_END));
  if (must(write(fd, line, length)) != length) errx(1, "short write");
  if (!is("draft")) must(fsync(fd));
  lock(fd, 0);
  return count;
}

static long read_digit(int fd, const volatile char *mapping) {
  if (is("map")) return *mapping - '0';
  char digit;
  if (is("path")) fd = must(open(file, O_RDONLY));
  must(pread(fd, &digit, 1, 0));
  if (is("path")) close(fd);
  return digit - '0';
}

static long probe(int fd) {
  struct flock whole = {.l_type = F_WRLCK};
  must(fcntl(fd, F_GETLK, &whole));
  return whole.l_type;
}

static long stamp(int fd, long count) {
  static long block[BLOCK / sizeof(long)] __attribute__((aligned(BLOCK)));
  block[0] = count;
  return pwrite(fd, block, BLOCK, lseek(fd, 0, SEEK_END) - BLOCK) == BLOCK ? count : 0;
}

static void set_clock(void) {
  struct sockaddr_in host = {.sin_family = AF_INET, .sin_port = htons(37), .sin_addr = {inet_addr(file)}};
  long told = 0, asked = 0;
  /* Only a prompt answer is exact. */
  for (int attempt = 0; attempt < 2000 && (told == 0 || now() - asked > 2 + attempt / 50); attempt++) {
    char text[20] = "";
    usleep(PACE_US);
    int fd = must(socket(AF_INET, SOCK_STREAM, 0));
    asked = now();
    if (connect(fd, &host, sizeof host) == 0) must(read(fd, text, sizeof text - 1));
    told = atol(text);
    close(fd);
  }
  must(clock_settime(CLOCK_REALTIME, &(struct timespec){told / 1000, told % 1000 * 1000000}));
}

int main(int count, char **words) {
  if (count < 4) errx(2, "usage: user WAY FILE NAME");
  way = words[1], file = words[2], name = words[3];
  if (is("clock")) {
    set_clock();
    must(execvp(name, words + 3));
  }
  int reads = is("read") || is("map") || is("path");
  int flags = is("stamp") ? O_DIRECT : O_CREAT | (is("append") ? O_APPEND : 0);
  int fd = must(open(file, reads ? O_RDONLY : O_WRONLY | flags, 0644));
  char *mapping = is("map") ? mmap(NULL, 1, PROT_READ, MAP_SHARED, fd, 0) : NULL;
  if (is("map") || is("path")) close(fd);
  setlinebuf(stdout);
  for (long next = 1;; usleep(PACE_US)) {
    long began = now();
    long value = reads         ? read_digit(fd, mapping)
                 : is("probe") ? probe(fd)
                 : is("stamp") ? stamp(fd, next)
                               : write_line(fd, next);
    if (value > 0) next++;
    printf("%ld %ld %ld\n", value, began, now());
  }
}
