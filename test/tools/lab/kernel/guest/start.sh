# Second stage, inside the overlay: name, addresses 10.99.<net>.<10+id>, the disk of its own, then the command agent.
export HOME=/root TERM=dumb HOLDFAST_ROOT PATH=$HOLDFAST_ROOT/node_modules/.bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
[ "$lab_id" = 0 ] && name=storage || name=node$lab_id
echo $name > /proc/sys/kernel/hostname
# As Debian does it: a mail server wants to know its own name.
echo "127.0.1.1 $name" >> /etc/hosts
# A parent interface must not answer for its macvlan's address, or clients learn the wrong MAC.
echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore; echo 2 > /proc/sys/net/ipv4/conf/all/arp_announce
echo 1 > /proc/sys/kernel/sysrq
. $HOLDFAST_ROOT/test/tools/lab/kernel/guest/network.sh
[ ! -e /lab/network.sh ] || . /lab/network.sh
echo "InitiatorName=iqn.2026-01.lab:$name" > /etc/iscsi/initiatorname.iscsi
# Power loss leaves a dirty journal: the mount replays it. Nothing else of a guest survives.
mkdir -p /var/lib/holdfast && mount -t ext4 /dev/ubda /var/lib/holdfast
# Node's compile cache, shared by all guests and kept over runs: stripping types takes a guest a second at each start.
cache=$HOLDFAST_ROOT/node_modules/.cache/holdfast-lab
mkdir -p $cache && busybox mount -t hostfs none $cache -o $cache && export NODE_COMPILE_CACHE=$cache
stty -F /dev/ttyS0 raw -echo
exec sh $HOLDFAST_ROOT/test/tools/lab/kernel/guest/agent.sh </dev/ttyS0 >/dev/ttyS0 2>/dev/console
