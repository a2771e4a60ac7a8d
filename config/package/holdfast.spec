# rpm.ts builds the files, and defines holdfast_version and holdfast_stage.
Name: holdfast
Version: %{holdfast_version}
Release: 1
Summary: High-availability failover cluster
License: Apache-2.0
# The libraries are named by their files, because their packages have other names in each distribution.
AutoReqProv: no
Requires: libc.so.6(GLIBC_2.28)(64bit), libatomic.so.1()(64bit), libstdc++.so.6()(64bit), libnftables.so.1()(64bit)
Requires: coreutils, openssl, util-linux
Recommends: e2fsprogs, nftables, (iproute or iproute2)
Suggests: xfsprogs, gfs2-utils, lvm2, cryptsetup, device-mapper, qemu-img

%description
Keeps disks, addresses and applications running on one of several nodes. Disks
are owned by SCSI-3 persistent reservations, so a node that is frozen or cut
off cannot write any more. Agreement is by Raft over encrypted interconnects.

Without shared storage, it mirrors two local disks. That needs the packages
device-mapper and qemu-img.

%install
mkdir -p "%{buildroot}"
cp -al "%{holdfast_stage}/usr" "%{buildroot}"

%post
# $1 counts the installed versions afterwards: 1 is an installation. The service waits for its configuration.
[ "$1" != 1 ] || systemctl --quiet enable holdfast.service || true
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if [ "$1" = 1 ]; then
    systemctl start holdfast.service || true
  else
    sh /usr/lib/holdfast/restart-daemon.sh systemctl try-restart holdfast.service || true
    systemctl try-restart holdfast-dashboard.service || true
  fi
fi

%preun
# Before a removal the daemon hands its groups over. The guardian cleans up after a daemon that was started by hand.
if [ "$1" = 0 ]; then
  for unit in holdfast-dashboard.service holdfast.service; do
    [ ! -d /run/systemd/system ] || systemctl stop "$unit" || true
    systemctl --quiet disable "$unit" || true
  done
  systemctl is-active --quiet holdfast.service 2>/dev/null ||
    /usr/libexec/holdfast/guardian --undo /run/holdfast/left-over.json || true
  systemctl is-active --quiet holdfast.service 2>/dev/null || sh /usr/lib/holdfast/unlock-mount-points.sh || true
fi

%postun
# Key, log and configuration stay.
if [ "$1" = 0 ]; then
  find /sys/fs/cgroup/holdfast -depth -type d -exec rmdir {} + 2>/dev/null || true
  umount --lazy /run/holdfast/cgroup 2>/dev/null || true
  rm -rf --one-file-system /run/holdfast /run/holdfast.*/ /var/cache/holdfast /var/cache/holdfast.*/ || true
  # A database's usual socket is a link into one of those directories.
  find /run /tmp -xdev -maxdepth 2 -lname '/run/holdfast.*/*' -delete || true
  [ ! -d /run/systemd/system ] || systemctl daemon-reload || true
fi

%files
%defattr(-,root,root,-)
/usr/bin/holdfast
/usr/lib/holdfast
/usr/lib/systemd/system/*
/usr/lib/udev/rules.d/*
/usr/libexec/holdfast
/usr/share/holdfast
/usr/share/bash-completion/completions/holdfast
/usr/share/fish/vendor_completions.d/holdfast.fish
/usr/share/zsh/site-functions/_holdfast
%doc /usr/share/doc/holdfast
%doc /usr/share/man/man*/*
%license /usr/share/licenses/holdfast
