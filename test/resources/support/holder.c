/*
 * Holds a mount in ways that a shell cannot: `holder STEP...`. It does the steps in order, prints a line, and waits.
 * The variable AT names the mount point. It ends after a minute, even if no test can catch it.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { LIFE_SECONDS = 60, TREE_CLONE = 1, TREE_RECURSIVE = 0x8000, SWAPPED = 200, FIRST_SWAPPED = 100 };

/* The descriptor that the last step has opened. */
static int held;

static int must(int result) {
  if (result >= 0) return result;
  perror("holder");
  exit(1);
}

static void announce(void) { must(write(1, "begun\n", 6)); }

/* Afterwards only a message in a socket holds the descriptor. */
static void send_held(void) {
  int pair[2];
  char control[CMSG_SPACE(sizeof held)];
  struct msghdr message = {.msg_control = control, .msg_controllen = sizeof control};
  struct cmsghdr *header = CMSG_FIRSTHDR(&message);
  *header = (struct cmsghdr){CMSG_LEN(sizeof held), SOL_SOCKET, SCM_RIGHTS};
  memcpy(CMSG_DATA(header), &held, sizeof held);
  must(socketpair(AF_UNIX, SOCK_DGRAM, 0, pair));
  must(sendmsg(pair[0], &message, 0));
  close(held);
}

/* Opens the namespace of a child, and ends that child. */
static void keep_namespace(void) {
  char file[64];
  int child = must(fork());
  if (child == 0) {
    must(unshare(CLONE_NEWUSER | CLONE_NEWNS));
    must(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL));
    raise(SIGSTOP);
  }
  waitpid(child, NULL, WUNTRACED);
  sprintf(file, "/proc/%d/ns/mnt", child);
  held = must(open(file, O_RDONLY));
  kill(child, SIGKILL);
  waitpid(child, NULL, 0);
}

/* Each process starts its successor in a new session, and exits. */
static void hop(void) {
  announce();
  for (time_t end = time(NULL) + LIFE_SECONDS; time(NULL) < end && fork() <= 0;) setsid();
  _exit(0);
}

/* Its descriptors are now the disk in DEVICE, which it cannot read, and now a writable file. */
static void swap(void) {
  int files[] = {must(open(getenv("DEVICE"), O_PATH)), must(open("/dev/null", O_WRONLY))};
  announce();
  for (;;) dup2(files[rand() % 2], FIRST_SWAPPED + rand() % SWAPPED);
}

/* Keeps only a mapping of a new file in that directory. */
static void map_file(const char *directory) {
  int file = must(open(directory, O_TMPFILE | O_RDWR, 0600));
  if (mmap(NULL, 4096, PROT_READ, MAP_SHARED, file, 0) == MAP_FAILED) abort();
  close(file);
}

/* Maps a file with a very long path so often that /proc/PID/maps has 150 MB. */
static void map_often(void) {
  char name[251] = {0};
  memset(name, 'a', sizeof name - 1);
  for (int depth = 0; depth < 30; depth++) must(mkdir(name, 0700)), must(chdir(name));
  int file = must(open("file", O_RDWR | O_CREAT, 0600));
  for (int count = 0; count < 20000; count++) mmap(NULL, 4096, PROT_READ, MAP_SHARED, file, 0);
}

static void *perform(void *steps) {
  const char *at = getenv("AT");
  pthread_t thread;
  for (char **step = steps; *step != NULL; step++) {
#define ON(name) else if (strcmp(*step, name) == 0)
    if (strcmp(*step, "thread") == 0) {
      pthread_create(&thread, NULL, perform, step + 1);
      pthread_join(thread, NULL);
    }
    ON("zombie") {
      pthread_create(&thread, NULL, perform, step + 1);
      pthread_exit(NULL);
    }
    ON("own-mounts") must(unshare(CLONE_NEWNS)), must(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL));
    ON("own-files") must(unshare(CLONE_FILES));
    ON("open") held = must(open(at, O_RDONLY));
    ON("open-tree") held = must(syscall(SYS_open_tree, AT_FDCWD, at, TREE_CLONE | TREE_RECURSIVE));
    ON("chroot") must(chroot("/usr"));
    ON("keep-namespace") keep_namespace();
    ON("send") send_held();
    ON("hop") hop();
    ON("map") map_file(at);
    ON("many-mappings") map_often();
    ON("swap") swap();
    else abort();
  }
  announce();
  for (;;) pause();
}

int main(int count, char **argv) {
  signal(SIGTERM, SIG_IGN);
  alarm(LIFE_SECONDS);
  perform(argv + 1);
}
