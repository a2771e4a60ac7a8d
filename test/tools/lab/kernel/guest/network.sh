# Names the network devices of a guest, and gives them the addresses 10.99.<net>.<10+id>.
{
  echo link set lo up
  if [ -e /sys/class/net/vec0 ]; then
    # The public interface is a bridge over the wire: of nftables this kernel has the bridge family only (no inet,
    # ip, arp, netdev), and a filter for floating addresses needs a bridge to look at. macvlan works on it too.
    echo link set vec3 name wire3; echo link add eth3 type bridge forward_delay 0 mcast_snooping 0
    for n in 0 1 2; do echo link set vec$n name eth$n; done
    nets='0 1 2 3'
  else
    # Under QEMU it is a bond, as on most servers. It also carries VLAN 7.
    echo link set eth3 name wire3; echo link add eth3 type bond mode active-backup
    nets='0 1 2 3 7'
  fi
  echo link set wire3 master eth3; echo link set wire3 up
  for n in $nets; do
    [ $n != 7 ] || echo link add eth7 link eth3 type vlan id 7
    echo link set eth$n up
    echo addr add 10.99.$n.$((10 + lab_id))/24 dev eth$n
  done
} | ip -batch -
