/*
 * A FUSE file system in which every name is a directory. When somebody asks for the name "hang", it prints "hangs" and
 * never answers again. Not even SIGKILL ends the process that has asked, until this server ends.
 * Run it with -s, so that all later requests wait too.
 */
#define FUSE_USE_VERSION 31
#include <fuse.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int attributes(const char *path, struct stat *result, struct fuse_file_info *file) {
  (void)file;
  if (strcmp(path, "/hang") == 0) {
    dprintf(STDOUT_FILENO, "hangs\n");
    for (;;) pause();
  }
  *result = (struct stat){.st_mode = S_IFDIR | 0755, .st_nlink = 2};
  return 0;
}

int main(int argc, char **argv) {
  static const struct fuse_operations operations = {.getattr = attributes};
  return fuse_main(argc, argv, &operations, NULL);
}
