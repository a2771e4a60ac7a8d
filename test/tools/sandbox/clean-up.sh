# clean-up.sh COMMAND…: runs the command with a control group and a temporary folder of its own. Afterwards it ends what
# still runs there, and removes both. The folder stays only after a failure, because it may hold logs.
# Start it as the leader of a process group. It passes SIGTERM on to that group.
top=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)
group=$top$(sed -n 's/^0:://p' /proc/self/cgroup)/holdfast-tests-$$
# Without control groups, only the tests that need them fail.
[ -n "$top" ] && mkdir "$group" 2>/dev/null || group=
# A short name, because the path of a socket has at most 107 bytes.
TMPDIR=$(mktemp -d -t hf.XXXX) || exit
export TMPDIR; chmod 1777 "$TMPDIR"

until_empty() {
  for _ in $(seq 100); do grep -q 'populated 0' "$group/cgroup.events" && break; sleep 0.1; done
}

interrupted=
trap 'trap "" TERM; interrupted=yes; kill -TERM 0' TERM
sh -c '[ -z "$0" ] || echo $$ >"$0/cgroup.procs" && exec "$@"' "$group" "$@" &
wait $!
status=$?

if [ -n "$group" ]; then
  # A laboratory's janitor may still be at work.
  until_empty
  echo 1 >"$group/cgroup.kill"
  until_empty
  find "$group" -type d -delete
fi
losetup --list --noheadings --raw --output NAME,BACK-FILE | while read -r device file; do
  case $file in "$TMPDIR"/*) losetup --detach "$device" ;; esac
done
if [ $status = 0 ] || [ -n "$interrupted" ]; then rm -rf --one-file-system "$TMPDIR"; fi
rmdir "$TMPDIR" 2>/dev/null
exit $status
