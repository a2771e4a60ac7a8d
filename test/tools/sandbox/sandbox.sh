# sandbox.sh FOLDER SYSTEM SHARED… -- COMMAND…: runs the command in a private copy-on-write view of SYSTEM, which is /
# or a folder with another Debian. Run it as root, in a mount namespace of its own. What the command writes goes into an
# image in FOLDER, and is there again the next time. Only /proc, /sys, /dev and the folders SHARED are the real ones.
set -eu
folder=$1 system=$2; shift 2
here=$PWD

# Two overlays must not share their upper layer. So each command that runs at the same time gets its own image.
mkdir -p "$folder/mount"
slot=1
until exec 9>>"$folder/$slot.lock"; flock --nonblock --conflict-exit-code 75 9; do
  [ $? = 75 ]
  slot=$((slot + 1))
done
image=$folder/$slot.img top=$folder/mount root=$folder/mount/root

# The changes are valid only on top of the packages that the machine had then.
packages=$(cksum <"$system/var/lib/dpkg/status")
if [ ! -s "$image" ] || [ "$(cat "$image.made-for" 2>/dev/null)" != "$packages" ]; then
  # A new file, because the old one may still be mounted. Only root may read it: it will hold a copy of /etc/shadow.
  rm -f "$image" "$image.made-for"; install -m 600 /dev/null "$image"; truncate -s 16G "$image"
  mkfs.ext4 -q -J size=16 -E lazy_journal_init "$image"
  echo "$packages" >"$image.made-for"
fi
# The upper layer must not lie inside the lower one. That is why it has a file system of its own.
mount -o loop,noinit_itable,discard "$image" "$top"
ln -sfn "$system" "$top/system"

overlay() {
  layer=layers/$(echo "$1" | tr / _)
  mkdir -p "$top/$layer/upper" "$top/$layer/work" "$root$1"
  chmod --reference="$system$1" "$top/$layer/upper"
  # Relative paths, because a comma or a colon in FOLDER would end the option.
  options=lowerdir=system$1,upperdir=$layer/upper,workdir=$layer/work,index=off
  (cd "$top"; mount -t overlay -o "$options" overlay "$root$1")
}
overlay /
for place in /boot /etc /home /opt /root /srv /usr /usr/local /var /var/cache /var/lib /var/log; do
  if mountpoint -q "$system$place"; then overlay $place; fi
done
for place in /proc /sys /dev; do mount --rbind $place "$root$place"; done
# An empty /run hides the machine's systemd, D-Bus and Docker. So nothing in here can control a real service.
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mkdir -m 1777 "$root/run/lock"
# These may be links into /run, or mounts of their own.
for file in /etc/resolv.conf /etc/hosts; do
  if [ -e $file ]; then cp --dereference --remove-destination $file "$root$file"; fi
done
# Another system reaches conda-forge as this machine does: with its micromamba, and the certificates that it trusts.
if [ "$system" != / ] && micromamba=$(command -v micromamba); then
  cp --update "$micromamba" "$root/usr/bin/"
  cp /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/"
fi
while [ "$1" != -- ]; do
  mkdir -p "$root$1"; mount --bind "$1" "$root$1"
  shift
done
shift

cd "$root"; mkdir run/old; pivot_root . run/old; umount --lazy /run/old; rmdir /run/old
: >/run/holdfast-sandbox
cd "$here"
exec "$@"
