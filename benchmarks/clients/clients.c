/*
 * clients ADDRESS PASSWORD OPTIONS FIRST_RECEIPT all|busy: the clients of a database, one thread each.
 *
 * - `busy` stores a receipt every 5 ms. After an error, it tries to connect every 50 ms.
 * - Each `waiting` client is inside a request of an hour, or of half a second, and ends at its first error.
 * - Each `new` client only connects, again and again. There are few, so that they do not overrun a server that starts.
 *
 * Each line of the output is `CLIENT EVENT BEGAN ENDED TEXT`, in microseconds of CLOCK_MONOTONIC: see experience.ts.
 * The program ends with its standard input.
 */
#include "library.h"
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define WRITE_EVERY_US 5000
#define RETRY_EVERY_US 50000
#define WAITING_CLIENTS 6
#define NEW_CLIENTS 6
/* Between the turns of two new clients. */
#define CONNECT_EVERY_US 120000

struct client {
  const char *kind;
  long number;
};

static struct target target;
static long long first_receipt;

static long long now_us(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000LL + time.tv_nsec / 1000;
}

static void report(struct client client, const char *event, long long began_us, const char *text) {
  int first_line = (int)strcspn(text, "\n");
  printf("%s-%ld %s %lld %lld %.*s\n", client.kind, client.number, event, began_us, now_us(), first_line, text);
}

static void *connect_once(struct client client) {
  char text[TEXT_BYTES] = "";
  long long began_us = now_us();
  report(client, "connecting", began_us, "");
  void *connection = open_connection(&target, text);
  report(client, connection == NULL ? "refused" : "connected", began_us, text);
  return connection;
}

static void *connect_patiently(struct client client) {
  for (;; usleep(RETRY_EVERY_US)) {
    void *connection = connect_once(client);
    if (connection != NULL) return connection;
  }
}

static void *busy(void *number) {
  struct client client = {"busy", (long)number};
  for (long long next = first_receipt;;) {
    void *connection = connect_patiently(client);
    for (;; usleep(WRITE_EVERY_US)) {
      char receipt[TEXT_BYTES];
      snprintf(receipt, sizeof receipt, "receipt-%lld-end", next++);
      long long began_us = now_us();
      bool is_stored = store(connection, receipt);
      report(client, is_stored ? "stored" : "error", began_us, receipt);
      if (!is_stored) break;
    }
    close_connection(connection);
  }
  return NULL;
}

static void *waiting(void *number) {
  struct client client = {"waiting", (long)number};
  void *connection = connect_patiently(client);
  long long began_us;
  do began_us = now_us();
  while (wait_in_server(connection, client.number % 2 == 0 ? 3600 : 0.5));
  report(client, "error", began_us, "");
  close_connection(connection);
  return NULL;
}

static void *newcomer(void *number) {
  struct client client = {"new", (long)number};
  const long long round_us = NEW_CLIENTS * CONNECT_EVERY_US;
  for (;;) {
    usleep(round_us - (now_us() + client.number * CONNECT_EVERY_US) % round_us);
    void *connection = connect_once(client);
    if (connection != NULL) close_connection(connection);
  }
  return NULL;
}

static void start(void *(*client)(void *), long count) {
  for (long number = 0; number < count; number++) {
    pthread_t thread;
    if (pthread_create(&thread, NULL, client, (void *)number) == 0) continue;
    fputs("clients: no thread can be started\n", stderr);
    _exit(1);
  }
}

int main(int argc, char **argv) {
  if (argc != 6) {
    fputs("usage: clients ADDRESS PASSWORD OPTIONS FIRST_RECEIPT all|busy\n", stderr);
    return 2;
  }
  target = (struct target){argv[1], argv[2], argv[3]};
  first_receipt = atoll(argv[4]);
  signal(SIGPIPE, SIG_IGN);
  setlinebuf(stdout);
  prepare_library();
  start(busy, 1);
  if (strcmp(argv[5], "all") == 0) {
    start(waiting, WAITING_CLIENTS);
    start(newcomer, NEW_CLIENTS);
  }
  while (getchar() != EOF) continue;
  _exit(0);
}
