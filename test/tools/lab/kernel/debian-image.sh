# debian-image.sh FOLDER: writes FOLDER/image, a small server with the sandbox's release of Debian, and FOLDER/status,
# the list of its packages. QEMU boots it with FOLDER/vmlinuz and FOLDER/initrd.img. Run it as bootstrap.sh says.
set -e
root=$1/root
. /etc/os-release
server=systemd-sysv,dbus,udev,kmod,iproute2,procps,openssh-server,python3-apt,open-iscsi,apparmor,initramfs-tools,zstd
# PostgreSQL would bring these, and a slow guest needs minutes to install them. Holdfast needs none of them.
common=postgresql-common,postgresql-client,ca-certificates,locales,logrotate,sysstat,xz-utils
needs_of() { apt-cache depends --important "$1" | sed -n 's/^  Depends: //p' | grep -E "^$2"; }
libraries=$(needs_of "$(needs_of postgresql 'postgresql-[0-9]')" 'lib(llvm|icu|xslt|ldap)' | paste -s -d ,)
sh "$(dirname "$0")/../../sandbox/bootstrap.sh" "$VERSION_CODENAME" "$root" "$server,$common,$libraries"

# The initramfs gets only QEMU's drivers, and is built only here. A guest would need minutes for that.
echo MODULES=list > "$root/etc/initramfs-tools/conf.d/lab"
printf '%s\n' virtio_pci virtio_blk virtio_net ext4 9p 9pnet_virtio > "$root/etc/initramfs-tools/modules"
(cd "$root/tmp"; apt-get download "$(needs_of linux-image-amd64 linux-image)")
chroot "$root" sh -c 'dpkg --install /tmp/*.deb && rm /tmp/*.deb' >&2
echo update_initramfs=no > "$root/etc/initramfs-tools/update-initramfs.conf"
cp "$root/vmlinuz" "$root/initrd.img" "$1"

cp -a /usr/lib/uml/modules "$root/usr/lib/"
cd "$root"
rm -rf var/lib/apt/lists/* etc/hostname var/lib/dbus/machine-id
: > etc/machine-id; : > etc/resolv.conf
echo 'deb [trusted=yes] file:/media/packages ./' > etc/apt/sources.list
mkdir lab media/host media/packages media/scripts
for unit in getty.target timers.target cron.service sysstat.service; do ln -s /dev/null etc/systemd/system/$unit; done
install /dev/stdin usr/local/sbin/mount-from-host <<'END'
#!/bin/sh
# mount-from-host ro|rw FOLDER PLACE
grep -qw hostfs /proc/filesystems && exec env LIBMOUNT_FORCE_MOUNT2=always mount -t hostfs -o "$1,$2" none "$3"
mountpoint -q /media/host || mount -t 9p -o trans=virtio,msize=512000 host /media/host
mount --bind -o "$1" "/media/host$2" "$3"
END
cat > etc/systemd/system/lab.service <<'END'
[Unit]
Wants=network.target
Before=network.target network-online.target
[Service]
Type=forking
PassEnvironment=lab_id lab_share HOLDFAST_ROOT
ExecStartPre=mount-from-host ro ${HOLDFAST_ROOT}/test/tools/lab/kernel/guest /media/scripts
ExecStart=sh /media/scripts/start-debian.sh
StandardOutput=journal+console
END
ln -s ../lab.service etc/systemd/system/multi-user.target.wants/
# Otherwise the first boot builds the caches of ld.so, udev and the journal anew.
touch etc/.updated var/.updated
cp var/lib/dpkg/status "$1/status"
mkfs.ext4 -q -E lazy_itable_init=0 -d "$root" "$1/image" 3G
