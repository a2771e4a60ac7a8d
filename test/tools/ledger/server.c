/*
 * server HOST:PORT DIRECTORY: the ledger on a file, the application of every laboratory. It is written in C because a
 * guest needs seconds to start Node, and those seconds would count as outage.
 *
 * It speaks `protocol.ts`, and its file has the lines of `record-lines.ts`. It reads requests only as the ledger's
 * client writes them: keys in that order, no spaces, no escapes. Each connection has a thread, so `who` gets its answer
 * even while the disk hangs. It prints one line of JSON when it listens.
 *
 * Exit status: 1 after a failed write or fsync, 2 on misuse.
 *
 * LEDGER_SABOTAGE=no-fsync is the negative control: it acknowledges out of memory, and writes every two seconds.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <search.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SUM_BYTES = 9, PAGE_RECORDS = 1000, LATE_WRITE_S = 2, STACK_BYTES = 128 * 1024, BACKLOG = 512 };
static const char APPEND[] =
    "{\"op\":\"append\",\"client\":\"%63[^\"\\]\",\"seq\":%ld,\"payload\":\"%255[^\"\\]\"%1[}]";
static const char RECORD[] = "{\"client\":\"%s\",\"seq\":%ld,\"payload\":\"%s\",\"node\":\"%s\",\"epoch\":%ld}";
/* Client and number are the name of a record. */
static const char AFTER_NAME[] = ",\"payload\":", AFTER_PAYLOAD[] = ",\"node\":";

static const char *node;
static long epoch;
static int file, sabotaged;

/* The lock guards all below. An append keeps it until its record is durable, so no other thread sees it earlier. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char **records;
static size_t count, room, written;
static void *by_name;

static _Noreturn void fail(const char *what) {
  fprintf(stderr, "ledger: %s: %m\n", what);
  _exit(1);
}

static const char *variable(const char *name) { return getenv(name) ?: ""; }

static uint32_t crc32(const char *text) {
  uint32_t sum = ~0u;
  for (; *text; text++) {
    sum ^= (unsigned char)*text;
    for (int bit = 0; bit < 8; bit++) sum = (sum >> 1) ^ (0xedb88320u & -(sum & 1));
  }
  return ~sum;
}

static int compare_through(const char *mark, const char *one, const char *other) {
  return strncmp(one, other, strstr(one, mark) - one + strlen(mark));
}

static int compare_names(const void *one, const void *other) { return compare_through(AFTER_NAME, one, other); }

static void remember(const char *record) {
  if (count == room && !(records = reallocarray(records, room = 2 * room + 1024, sizeof *records))) fail("memory");
  if (!(records[count] = strdup(record)) || !tsearch(records[count], &by_name, compare_names)) fail("memory");
  count++;
}

static void write_new_records(void) {
  for (; written < count; written++)
    if (dprintf(file, "%08x %s\n", crc32(records[written]), records[written]) < 0) fail("a write is not durable");
}

static void *write_late(void *nothing) {
  for (;;) {
    sleep(LATE_WRITE_S);
    pthread_mutex_lock(&lock);
    write_new_records();
    pthread_mutex_unlock(&lock);
  }
  return nothing;
}

/* Cuts off a torn end, and syncs the rest: after a crash of the process alone, it may be only in the page cache. */
static void open_ledger(const char *directory) {
  int folder = open(directory, O_RDONLY | O_DIRECTORY);
  if (folder < 0 || (file = openat(folder, "ledger", O_RDWR | O_CREAT | O_APPEND, 0644)) < 0) fail(directory);
  FILE *lines = fdopen(dup(file), "r");
  if (!lines) fail("open");
  char *line = NULL, sum[SUM_BYTES + 1];
  size_t size;
  off_t good_bytes = 0;
  for (ssize_t n; (n = getline(&line, &size, lines)) > SUM_BYTES && line[n - 1] == '\n'; good_bytes += n) {
    line[n - 1] = 0;
    sprintf(sum, "%08x ", crc32(line + SUM_BYTES));
    if (memcmp(line, sum, SUM_BYTES)) break;
    remember(line + SUM_BYTES);
  }
  if (ferror(lines)) fail("read");
  fclose(lines);
  free(line);
  written = count;
  off_t torn_bytes = lseek(file, 0, SEEK_END) - good_bytes;
  if (torn_bytes > 0) fprintf(stderr, "ledger: cut off a torn end of %ld bytes\n", (long)torn_bytes);
  if ((torn_bytes > 0 && ftruncate(file, good_bytes)) || fsync(file) || fsync(folder)) fail("sync");
  close(folder);
}

static void append(FILE *reply, const char *client, long seq, const char *payload) {
  char *record;
  if (asprintf(&record, RECORD, client, seq, payload, node, epoch) < 0) fail("memory");
  pthread_mutex_lock(&lock);
  char **before = tfind(record, &by_name, compare_names);
  int differs = before && compare_through(AFTER_PAYLOAD, record, *before);
  if (!before) remember(record);
  if (!before && !sabotaged) {
    write_new_records();
    /* No second try: after a failure, the kernel may have dropped the pages. */
    if (fdatasync(file)) fail("a write is not durable");
  }
  pthread_mutex_unlock(&lock);
  free(record);
  if (differs) fprintf(reply, "{\"ok\":false,\"code\":\"PAYLOAD_DIFFERS\",\"detail\":\"%s %ld\"}\n", client, seq);
  else
    fprintf(reply, "{\"ok\":true,\"op\":\"append\",\"client\":\"%s\",\"seq\":%ld,\"node\":\"%s\",\"epoch\":%ld}\n",
            client, seq, node, epoch);
}

static void list(FILE *reply, size_t from) {
  size_t next = from;
  fputs("{\"ok\":true,\"op\":\"list\",\"records\":[", reply);
  pthread_mutex_lock(&lock);
  for (; next < count && next - from < PAGE_RECORDS; next++)
    fprintf(reply, "%s%s", next > from ? "," : "", records[next]);
  if (next < count) fprintf(reply, "],\"next\":%zu}\n", next);
  else fputs("],\"next\":null}\n", reply);
  pthread_mutex_unlock(&lock);
}

static void answer(FILE *reply, const char *request) {
  char client[64], payload[256], end[2];
  long seq;
  size_t from;
  if (sscanf(request, APPEND, client, &seq, payload, end) == 4) append(reply, client, seq, payload);
  else if (sscanf(request, "{\"op\":\"list\",\"from\":%zu", &from) == 1) list(reply, from);
  else if (!strcmp(request, "{\"op\":\"who\"}\n"))
    fprintf(reply,
            "{\"ok\":true,\"op\":\"who\",\"group\":\"%s\",\"node\":\"%s\",\"epoch\":%ld,\"reason\":\"%s\","
            "\"previousOwner\":\"%s\"}\n",
            variable("HOLDFAST_GROUP"), node, epoch, variable("HOLDFAST_REASON"), variable("HOLDFAST_PREVIOUS_OWNER"));
  else fputs("{\"ok\":false,\"code\":\"BAD_REQUEST\",\"detail\":\"not known\"}\n", reply);
}

/* A reply is made in memory first, so a client that reads nothing cannot keep the lock. */
static void *serve(void *argument) {
  int connection = (intptr_t)argument;
  FILE *requests = fdopen(connection, "r");
  if (!requests) fail("memory");
  char request[512], *text;
  for (size_t size; fgets(request, sizeof request, requests); free(text)) {
    FILE *reply = open_memstream(&text, &size);
    if (!reply) fail("memory");
    answer(reply, request);
    fclose(reply);
    if (send(connection, text, size, MSG_NOSIGNAL) != (ssize_t)size) shutdown(connection, SHUT_RDWR);
  }
  fclose(requests);
  return NULL;
}

static int start_thread(void *(*work)(void *), intptr_t argument) {
  pthread_t thread;
  pthread_attr_t how;
  pthread_attr_init(&how);
  pthread_attr_setstacksize(&how, STACK_BYTES);
  pthread_attr_setdetachstate(&how, PTHREAD_CREATE_DETACHED);
  return pthread_create(&thread, &how, work, (void *)argument);
}

int main(int argc, char **argv) {
  char host[16];
  uint16_t port;
  struct sockaddr_in address = {.sin_family = AF_INET};
  sabotaged = !strcmp(variable("LEDGER_SABOTAGE"), "no-fsync");
  if (argc != 3 || sscanf(argv[1], "%15[^:]:%hu", host, &port) != 2 || !inet_aton(host, &address.sin_addr) ||
      (*variable("LEDGER_SABOTAGE") && !sabotaged)) {
    fputs("usage: [LEDGER_SABOTAGE=no-fsync] server HOST:PORT DIRECTORY\n", stderr);
    return 2;
  }
  node = variable("HOLDFAST_NODE");
  epoch = atol(variable("HOLDFAST_EPOCH"));
  open_ledger(argv[2]);
  if (sabotaged && start_thread(write_late, 0)) fail("thread");

  address.sin_port = htons(port);
  socklen_t size = sizeof address;
  int listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  if (bind(listener, &address, size) || listen(listener, BACKLOG) || getsockname(listener, &address, &size))
    fail(argv[1]);
  dprintf(STDOUT_FILENO, "{\"listening\":\"%s:%u\",\"records\":%zu}\n", host, ntohs(address.sin_port), count);
  for (;;) {
    int connection = accept(listener, NULL, NULL);
    /* Out of descriptors: the clients of a hanging disk have used them all. */
    if (connection < 0) usleep(10000);
    else if (start_thread(serve, connection)) close(connection);
  }
}
