# Runs the command in its arguments, which restarts the daemon after an upgrade. It does not if this release would
# refuse the node's file: no daemon would adopt the groups then, and they would fail over.
file=/etc/holdfast/holdfast.yaml
status=0
[ ! -e "$file" ] || /usr/bin/holdfast config check --upgrade "$file" >/dev/null || status=$?
[ "$status" = 5 ] || exec "$@"
echo "The daemon was not restarted, because this release refuses $file." >&2
echo "Correct the file now, and then run: systemctl restart holdfast" >&2
