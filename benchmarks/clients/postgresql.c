/* library.h with libpq. */
#include "library.h"
#include <libpq-fe.h>
#include <stdio.h>

void prepare_library(void) {}

/* Otherwise libpq prints the server's warnings. */
static void ignore_notice(void *unused, const char *message) {
  (void)unused;
  (void)message;
}

/* `first_value` may be NULL. */
static bool ask(PGconn *connection, const char *sql, char *first_value) {
  PGresult *result = PQexec(connection, sql);
  ExecStatusType status = PQresultStatus(result);
  if (status == PGRES_TUPLES_OK && first_value != NULL)
    snprintf(first_value, TEXT_BYTES, "%s", PQgetvalue(result, 0, 0));
  PQclear(result);
  return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
}

void *open_connection(const struct target *target, char text[TEXT_BYTES]) {
  char login[4 * TEXT_BYTES];
  snprintf(login, sizeof login, "host=%s user=postgres password=%s %s", target->address, target->password,
           target->options);
  PGconn *connection = PQconnectdb(login);
  PQsetNoticeProcessor(connection, ignore_notice, NULL);
  const char *start = "select extract(epoch from pg_postmaster_start_time())";
  if (PQstatus(connection) == CONNECTION_OK && ask(connection, start, text)) return connection;
  snprintf(text, TEXT_BYTES, "%s", PQerrorMessage(connection));
  PQfinish(connection);
  return NULL;
}

void close_connection(void *connection) { PQfinish(connection); }

bool store(void *connection, const char *receipt) {
  char sql[2 * TEXT_BYTES];
  snprintf(sql, sizeof sql, "insert into receipts values ('%s')", receipt);
  return ask(connection, sql, NULL);
}

bool wait_in_server(void *connection, double seconds) {
  char sql[TEXT_BYTES];
  snprintf(sql, sizeof sql, "select pg_sleep(%g)", seconds);
  return ask(connection, sql, NULL);
}
