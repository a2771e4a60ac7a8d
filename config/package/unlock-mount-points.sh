# Before a removal: clears the immutable flag of each mount point that the daemon has locked. A new daemon sets it again.
list=/var/lib/holdfast/mount-points
[ -s $list ] || exit 0
# The daemon has locked a whole tree only if it has no files.
xargs -0 -a $list sh -c 'for directory; do
  [ -d "$directory" ] && [ "$(realpath "$directory")" = "$directory" ] && ! mountpoint -q "$directory" || continue
  chattr -i "$directory"
  [ -n "$(find "$directory" -xdev ! -type d -print -quit)" ] || find "$directory" -xdev -type d -execdir chattr -i {} +
done' sh
