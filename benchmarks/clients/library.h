/* What clients.c needs from the client library of a service. Each call blocks, and the library keeps its defaults. */
#include <stdbool.h>

#define TEXT_BYTES 200

struct target {
  const char *address;
  const char *password;
  /* Further settings of the connection. Only libpq takes any. */
  const char *options;
};

/* Called once, before any thread runs. */
void prepare_library(void);

/*
 * Logs in, and asks the server for one word that changes with each of its starts.
 * `text` gets that word, or the error if the result is NULL.
 */
void *open_connection(const struct target *target, char text[TEXT_BYTES]);
void close_connection(void *connection);

/* True when the server has acknowledged the write. */
bool store(void *connection, const char *receipt);

/* Sends a request that the server answers only after this time. False after an error. */
bool wait_in_server(void *connection, double seconds);
