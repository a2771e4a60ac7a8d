# control-group.sh COMMAND…: runs the command in a control group of its own. Holdfast makes its groups below that one.
# Afterwards this script ends what still runs there, and removes all these groups.
top=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)
group=$top$(sed -n 's/^0:://p' /proc/self/cgroup)/holdfast-tests-$$
# Without control groups, only the tests that need them fail.
[ -n "$top" ] && mkdir "$group" 2>/dev/null || exec "$@"

# The signal reaches the command too. This script outlives it, to clean up.
trap : TERM
sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$group" "$@"
status=$?

echo 1 >"$group/cgroup.kill"
for _ in $(seq 100); do grep -q 'populated 0' "$group/cgroup.events" && break; sleep 0.1; done
find "$group" -type d -delete
exit $status
