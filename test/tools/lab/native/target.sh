# target.sh LUNS SIZE_MB: in the storage host, an iSCSI target whose disks are the files in /run/luns.
# tgt knows persistent reservations in part: no PREEMPT AND ABORT, no APTPL. Holdfast then resets the logical unit.
set -e
luns=$1 size=$2
# After a cut, it sends again each second for two minutes, where the kernel can do that (since Linux 6.15).
echo 130 > /proc/sys/net/ipv4/tcp_retries2
rto=/proc/sys/net/ipv4/tcp_rto_max_ms; [ ! -e $rto ] || echo 1000 > $rto
# It stands for an array with processors of its own.
chrt -r 3 tgtd -f -t 1 >/lab/target.log 2>&1 &
for i in $(seq 200); do tgtadm --op show --mode sys >/dev/null 2>&1 && break; sleep 0.01; done
T="tgtadm --lld iscsi"
$T --op new --mode target --tid 1 -T iqn.2026-01.lab:san
for l in $(seq 0 $((luns - 1))); do
  truncate -s ${size}M /run/luns/lun$l
  $T --op new --mode logicalunit --tid 1 --lun $((l + 1)) -b /run/luns/lun$l
done
$T --op bind --mode target --tid 1 -I ALL
