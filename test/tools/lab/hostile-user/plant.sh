# plant.sh FUNCTION ARGUMENT…: makes one plant, as a user without rights. It fails unless the plant is in place.
# Environment: BAIT (a directory of root), HOME (a directory for all users, which has hanging-fuse).
set -eu
# Every process that stays inherits this, so only SIGKILL ends it.
trap '' HUP INT QUIT TERM
cd /

# prove COMMAND…: waits until the command succeeds.
prove() {
  tries=0
  until "$@"; do
    [ $((tries += 1)) -lt 1000 ] || { echo "not planted: $*" >&2; exit 1; }
    sleep 0.01
  done
}

# stay [PROGRAM]: prints the id of this process, which then sleeps for ever.
stay() { echo $$; exec "${1:-sleep}" infinity >/dev/null 2>&1; }

# leave COMMAND…: runs a command that ends in `stay`, and sets `pid`.
leave() { pid=$("$@" &); [ -n "$pid" ]; }

is_mounted() { grep -q " $1 " "/proc/${2:-self}/mounts"; }

# link TARGET PATH
link() { ln -sT "$BAIT/$1" "$2"; [ -L "$2" ]; }

pipe() { mkfifo -m 666 "$1"; [ -p "$1" ]; }

# files DIRECTORY: a link to each kind of bait, and a named pipe.
files() {
  for target in secret directory missing; do link $target "$1/holdfast-$(id -un)-$target"; done
  pipe "$1/holdfast-$(id -un)-pipe"
}

# leftovers DIRECTORY [LINK PIPE]: `files`, and traps at the names that the service's next start will use.
# A node that has not run the service since its boot has no such directory.
leftovers() {
  [ -O "$1" ] || return 0
  files "$1"
  [ $# -gt 1 ] || return 0
  rm -f "$1/$2" "$1/$3"
  link secret "$1/$2"
  pipe "$1/$3"
}

# locks PATH…: holds flock(2) and a lock of fcntl(2) on all that it can read, down to two levels below each path.
locks() {
  paths=$(find "$@" -maxdepth 2 -xdev -readable \( -type f -o -type d \) 2>/dev/null) || :
  leave perl -MFcntl=:DEFAULT,:flock -e '
    for (@ARGV) {
      open my $file, "<", $_ or next;
      flock $file, LOCK_EX | LOCK_NB;
      fcntl $file, F_SETLK, my $whole = pack "s x30", F_RDLCK;
      push @held, $file;
    }
    print $$; close STDOUT; sleep' $paths
  grep -q "FLOCK .* $pid " /proc/locks
  grep -q "POSIX .* $pid " /proc/locks
}

# namespace DIRECTORY TRAP: a mount namespace with one more mount of the directory, and a trap for umount(8).
# That program reads /run/mount/utab, creates utab.lock, and sets its mode. TRAP is a bait, `pipe` or `fuse`.
namespace() {
  leave unshare -Urm sh "$0" in_namespace "$@"
  is_mounted /run/copy "$pid"
}

in_namespace() {
  mount -n -t tmpfs none /run
  mkdir /run/mount /run/copy
  mount -n --rbind "$1" /run/copy
  case $2 in
    pipe) pipe /run/mount/utab ;;
    fuse) fuse /run/mount ;;
    *)
      echo 'SRC=none TARGET=/run/copy ROOT=/ OPTS=x-any' > /run/mount/utab
      link "$2" /run/mount/utab.lock
      ;;
  esac
  stay
}

# ambush DIRECTORY: makes a `namespace` each time that the directory is mounted from now on.
ambush() {
  while :; do
    while is_mounted "$1"; do sleep 0.3; done
    until is_mounted "$1"; do sleep 0.3; done
    sh "$0" namespace "$1" secret || : # The group may have left again.
  done >/dev/null 2>&1 &
  kill -0 $!
}

# fuse DIRECTORY [HELD [PROGRAM]]: a mount that hangs, also for root. A process named PROGRAM has its working directory
# there. Another one waits for the mount, cannot be killed, and has HELD as its working directory.
fuse() {
  mkdir -p "$1"
  log=$(mktemp -p "$HOME")
  "$HOME/hanging-fuse" -f -s -o allow_other,attr_timeout=0,entry_timeout=0 "$1" > "$log" &
  prove is_mounted "$1"
  forge "${3:-sleep}" "$1"
  env -C "${2:-/}" stat "$1/hang" >/dev/null 2>&1 &
  prove grep -q hangs "$log"
}

# forge PROGRAM DIRECTORY: a copy of sleep(1) with that name, which has the directory open and works in it.
forge() {
  copy=$(mktemp -d -p "$HOME")/$1
  cp /bin/sleep "$copy"
  leave sh "$0" in_directory "$2" "$copy"
  prove grep -qx "$1" "/proc/$pid/comm"
}

in_directory() { cd "$1"; exec 3< .; stay "$2"; }

# false_server PROGRAM MOUNT_POINT DATA: /proc shows DATA as its working directory, but that lies in the user's tmpfs.
false_server() {
  leave unshare -Urm sh "$0" in_false_directory "$2" "$3"
  forge "$1" "/proc/$pid/root$3"
  [ "$(readlink "/proc/$pid/cwd")" = "$3" ]
}

in_false_directory() { mount -n -t tmpfs none "$(dirname "$1")"; mkdir -p "$2"; stay; }

"$@"
