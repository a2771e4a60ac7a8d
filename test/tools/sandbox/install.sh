# install.sh PACKAGE…: installs Debian packages inside the sandbox. Run it as the first process of new namespaces for
# mounts and processes. Then the packages' scripts can reach no process, disk or kernel setting of the machine.
set -eu
[ -e /run/holdfast-sandbox ]
mount --bind -o ro /proc/sys /proc/sys
mount -t sysfs -o ro sysfs /run/lock; mount --move /run/lock /sys
mount -t tmpfs -o mode=755 tmpfs /run/lock
cp -a /dev/null /dev/zero /dev/random /dev/urandom /dev/fd /dev/stdin /dev/stdout /dev/stderr /run/lock/
mount --move /run/lock /dev; mkdir -m 1777 /dev/shm

# No service starts (Debian Policy §9.3.3), and no initramfs is built: nothing boots from here.
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
if [ -d /etc/initramfs-tools ]; then echo update_initramfs=no >/etc/initramfs-tools/update-initramfs.conf; fi
# The index of manual pages takes longer than most installations.
rm -f /var/lib/man-db/auto-update

export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
without_modules() { setpriv --bounding-set -sys_module "$@"; }
# An earlier installation may have been interrupted. What dpkg cannot finish, apt does.
: >/var/lib/dpkg/unfinished
without_modules dpkg --configure --pending || true
# If the lists cannot be refreshed, those of the machine may still do.
[ -e /run/holdfast-lists ] || { apt-get update -q && : >/run/holdfast-lists; } || true
without_modules apt-get install -y -q --no-install-recommends --no-upgrade --fix-broken \
  -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-unsafe-io -o Dpkg::Options::=--force-confold "$@"
apt-get clean
rm /var/lib/dpkg/unfinished
