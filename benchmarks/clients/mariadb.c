/* library.h with MariaDB Connector/C. */
#include "library.h"
#include <mysql.h>
#include <stdio.h>

void prepare_library(void) { mysql_library_init(0, NULL, NULL); }

/* `first_value` may be NULL. */
static bool ask(MYSQL *connection, const char *sql, char *first_value) {
  if (mysql_query(connection, sql) != 0) return false;
  MYSQL_RES *result = mysql_store_result(connection);
  if (result == NULL) return mysql_errno(connection) == 0;
  MYSQL_ROW row = mysql_fetch_row(result);
  if (row != NULL && first_value != NULL) snprintf(first_value, TEXT_BYTES, "%s", row[0]);
  mysql_free_result(result);
  return true;
}

void *open_connection(const struct target *target, char text[TEXT_BYTES]) {
  MYSQL *connection = mysql_init(NULL);
  bool is_open = mysql_real_connect(connection, target->address, "lab", target->password, "lab", 0, NULL, 0) != NULL;
  /* The upper bits of this number are the second in which the server started. */
  if (is_open && ask(connection, "select uuid_short() >> 24", text)) return connection;
  snprintf(text, TEXT_BYTES, "%s", mysql_error(connection));
  mysql_close(connection);
  return NULL;
}

void close_connection(void *connection) { mysql_close(connection); }

bool store(void *connection, const char *receipt) {
  char sql[2 * TEXT_BYTES];
  snprintf(sql, sizeof sql, "insert into receipts values ('%s')", receipt);
  return ask(connection, sql, NULL);
}

bool wait_in_server(void *connection, double seconds) {
  char sql[TEXT_BYTES];
  snprintf(sql, sizeof sql, "select sleep(%g)", seconds);
  return ask(connection, sql, NULL);
}
