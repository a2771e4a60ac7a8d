# First process of a host: its own process ids, mounts, network, name; becomes its command agent (../kernel/guest).
# Environment: lab_id, lab_share (directory of the real host), lab_state (survives power loss),
# lab_disks (the images of the LUNs), LAB_TOOLS (built programs), HOLDFAST_ROOT.
set -e
exec 1>&3 3>&-
[ "$lab_id" = 0 ] && name=storage || name=node$lab_id
b=$lab_share/machine root=$lab_share/machine/root
mkdir -p $b; mount -t tmpfs machine $b; mkdir $b/upper $b/work $root
mount -t overlay -o lowerdir=/,upperdir=$b/upper,workdir=$b/work overlay $root
mkdir -p $root/lab $root/var/lib/holdfast
for d in run tmp srv dev; do mount -t tmpfs $d $root/$d; done
mount -t proc proc $root/proc; mount -t sysfs sys $root/sys
# As systemd does it.
if [ -d $root/sys/fs/fuse/connections ]; then mount -t fusectl fusectl $root/sys/fs/fuse/connections; fi
mkdir -p $root/sys/fs/cgroup; mount -t cgroup2 cgroup $root/sys/fs/cgroup
mkdir -p $root/dev/pts $root/dev/shm $root/run/lock
mount -t devpts pts $root/dev/pts; mount -t tmpfs shm $root/dev/shm
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty /dev/fuse /dev/loop-control $root/dev/
ln -s pts/ptmx $root/dev/ptmx; ln -s /proc/self/fd $root/dev/fd
# What lies below a directory that is hidden now is shown again; nothing of it can be written but the compile cache.
real=$(readlink -f $HOLDFAST_ROOT/node_modules)
mkdir -p $root$HOLDFAST_ROOT $root$real $root$LAB_TOOLS
mount --bind $HOLDFAST_ROOT $root$HOLDFAST_ROOT; mount --bind $real $root$real
mkdir -p $real/.cache/holdfast-lab; mount --bind $LAB_TOOLS $root$LAB_TOOLS
mount --bind $lab_share $root/lab; mount --bind $lab_state $root/var/lib/holdfast
# All hosts see this directory, as they would that of a file server.
mkdir -p $lab_share/../common $root/common; mount --bind $lab_share/../common $root/common
[ "$lab_id" != 0 ] || { mkdir $root/run/luns; mount --bind $lab_disks $root/run/luns; }
# Each boot has an id of its own, and no host can reset the real machine.
cat /proc/sys/kernel/random/uuid > $root/run/boot-id; mount --bind $root/run/boot-id $root/proc/sys/kernel/random/boot_id
[ ! -e /proc/sysrq-trigger ] || mount --bind /dev/null $root/proc/sysrq-trigger
cd $root; mkdir -p run/old; pivot_root . run/old; umount -l /run/old
export HOME=/root TERM=dumb PATH=$HOLDFAST_ROOT/node_modules/.bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export LAB_NEXUS=/run/nexus NODE_COMPILE_CACHE=$real/.cache/holdfast-lab
# This host has a /tmp of its own, without the directory of the test runner.
unset TMPDIR
hostname $name
# The laboratory moves the cables in when it sees this process.
echo "@@CABLES 0"
read -r plugged
echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore; echo 2 > /proc/sys/net/ipv4/conf/all/arp_announce
{
  echo link set lo up
  for n in 0 1 2 3; do
    echo link set eth$n up
    echo addr add 10.99.$n.$((10 + lab_id))/24 dev eth$n
  done
} | ip -batch -
# In a routed laboratory: see ../routed/router.ts.
[ ! -e /lab/network.sh ] || . /lab/network.sh
[ "$lab_id" = 0 ] || export LD_PRELOAD=$LAB_TOOLS/sg-shim.so
exec sh $HOLDFAST_ROOT/test/tools/lab/kernel/guest/agent.sh 2>/dev/null
