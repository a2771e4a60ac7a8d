// latency DEVICE MICROSECONDS: gives each packet that the kernel routes into this TUN device back after that time.
// It stands in for netem, which not every kernel has. Like a router, it drops packets when its queue is full.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { SLOTS = 4096, LARGEST_PACKET = 1500 };

static struct packet {
  long long due_us;
  ssize_t length;
  char bytes[LARGEST_PACKET];
} queue[SLOTS];

static long long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

int main(int argc, char **argv) {
  if (argc != 3) errx(2, "usage: latency DEVICE MICROSECONDS");
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  strncpy(request.ifr_name, argv[1], IFNAMSIZ - 1);
  int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (tun < 0 || ioctl(tun, TUNSETIFF, &request) < 0) err(1, "%s", argv[1]);
  const long long delay_us = atoll(argv[2]);

  for (unsigned long sent = 0, received = 0;;) {
    while (received - sent < SLOTS) {
      struct packet *next = &queue[received % SLOTS];
      if ((next->length = read(tun, next->bytes, LARGEST_PACKET)) <= 0) break;
      next->due_us = now_us() + delay_us;
      received++;
    }
    for (; sent < received && queue[sent % SLOTS].due_us <= now_us(); sent++)
      if (write(tun, queue[sent % SLOTS].bytes, queue[sent % SLOTS].length) < 0) warn("a packet is lost");
    long long wait_us = queue[sent % SLOTS].due_us - now_us();
    struct timespec wait = {.tv_nsec = wait_us > 0 ? 1000 * wait_us : 0};
    struct pollfd readable = {.fd = tun, .events = received - sent < SLOTS ? POLLIN : 0};
    ppoll(&readable, 1, sent < received ? &wait : NULL, NULL);
  }
}
