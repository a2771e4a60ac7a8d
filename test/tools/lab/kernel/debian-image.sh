# debian-image.sh FOLDER: writes FOLDER/image, a small server with the host's release of Debian, and FOLDER/status,
# the list of its packages. Run it in a mount namespace of its own.
set -e
root=$1/root
. /etc/os-release
source=$(apt-get indextargets --format '$(REPO_URI)' "Codename: $VERSION_CODENAME" 'Origin: Debian' | head -n 1)
[ -n "$source" ] || { echo "apt has no source of Debian $VERSION_CODENAME" >&2; exit 1; }
eval "$(apt-config shell http_proxy Acquire::http::Proxy)"; export http_proxy
# In memory, because dpkg syncs each file.
mkdir "$root"; mount -t tmpfs -o mode=755 none "$root"
server=systemd-sysv,dbus,udev,kmod,iproute2,procps,openssh-server,python3-apt,open-iscsi
# PostgreSQL would bring these, and a slow guest needs minutes to install them. Holdfast needs none of them.
common=perl,libjson-perl,locales,logrotate,sysstat,ssl-cert,ucf,xz-utils,libllvm14,libxslt1.1,libldap-2.5-0
debootstrap --variant=minbase --include=$server,$common "$VERSION_CODENAME" "$root" "$source" >&2

cp -a /usr/lib/uml/modules "$root/usr/lib/"
cd "$root"
rm -rf var/cache/apt/archives/*.deb var/lib/apt/lists/* etc/hostname var/lib/dbus/machine-id
: > etc/machine-id; : > etc/resolv.conf
echo 'deb [trusted=yes] file:/media/packages ./' > etc/apt/sources.list
mkdir lab media/packages media/scripts
for unit in getty.target timers.target; do ln -s /dev/null etc/systemd/system/$unit; done
cat > etc/systemd/system/lab.service <<'END'
[Unit]
Wants=network.target
Before=network.target network-online.target
[Service]
Type=forking
PassEnvironment=lab_id lab_share HOLDFAST_ROOT
ExecStartPre=mount -r -t hostfs none /media/scripts -o ${HOLDFAST_ROOT}/test/tools/lab/kernel/guest
ExecStart=sh /media/scripts/start-debian.sh
StandardOutput=journal+console
END
ln -s ../lab.service etc/systemd/system/multi-user.target.wants/
cp var/lib/dpkg/status "$1/status"
mkfs.ext4 -q -E lazy_itable_init=0 -d "$root" "$1/image" 3G
