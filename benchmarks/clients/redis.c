/* library.h with hiredis. */
#include "library.h"
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <string.h>

#define PORT 6379

void prepare_library(void) {}

/* Frees the reply. `text` may be NULL. It gets the error, or the `run_id` of a reply that has one. */
static bool is_good(redisContext *connection, redisReply *reply, char *text) {
  bool good = reply != NULL && reply->type != REDIS_REPLY_ERROR;
  if (text != NULL && !good) snprintf(text, TEXT_BYTES, "%s", reply == NULL ? connection->errstr : reply->str);
  if (text != NULL && good && reply->type == REDIS_REPLY_STRING) {
    const char *line = strstr(reply->str, "run_id:");
    if (line != NULL) sscanf(line, "run_id:%40s", text);
  }
  freeReplyObject(reply);
  return good;
}

void *open_connection(const struct target *target, char text[TEXT_BYTES]) {
  redisContext *connection = redisConnect(target->address, PORT);
  if (connection == NULL) return NULL;
  /* A server that still loads its data answers AUTH and INFO, but refuses DBSIZE. */
  if (is_good(connection, redisCommand(connection, "AUTH %s", target->password), text) &&
      is_good(connection, redisCommand(connection, "DBSIZE"), text) &&
      is_good(connection, redisCommand(connection, "INFO server"), text))
    return connection;
  redisFree(connection);
  return NULL;
}

void close_connection(void *connection) { redisFree(connection); }

bool store(void *connection, const char *receipt) {
  return is_good(connection, redisCommand(connection, "SADD receipts %s", receipt), NULL);
}

bool wait_in_server(void *connection, double seconds) {
  return is_good(connection, redisCommand(connection, "BLPOP nothing %f", seconds), NULL);
}
