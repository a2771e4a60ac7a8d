# In a guest with its own Debian, systemd runs this at each boot: name, addresses, then the command agent.
set -e
hostname node$lab_id
{ echo 127.0.0.1 localhost; for n in 1 2 3 4; do echo 10.99.3.1$n node$n; done; } > /etc/hosts
. /media/scripts/network.sh
mount-from-host rw $lab_share /lab
[ ! -e /lab/network.sh ] || . /lab/network.sh
stty -F /dev/ttyS0 raw -echo
HOME=/root sh /media/scripts/agent.sh </dev/ttyS0 >/dev/ttyS0 &
