# node.sh WHAT TUNING NODE, in a node: starts a peer of Holdfast with an address and the small application.
set -e
what=$1 tuning=$2 me=$3 ip=10.99.3.100
case $tuning in disk* | postgresql*) data=/srv/data ;; *) data=/run/peer ;; esac
mkdir -p $data
cat > /run/application <<END
#!/bin/sh
HOLDFAST_NODE=$(hostname) exec /lab/answerer $ip 7000 $data 20
END
chmod +x /run/application
case $what in
keepalived)
  # No quorum and no data: an address, and the application runs everywhere all the time.
  echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind
  setsid /run/application </dev/null >/dev/null 2>&1 &
  [ "$tuning" = default ] && interval=1 || interval=0.1
  cat > /run/keepalived.conf <<END
global_defs {
  vrrp_version 3
}
vrrp_instance lab {
  state BACKUP
  nopreempt
  interface eth1
  virtual_router_id 51
  priority $((110 - me))
  advert_int $interval
  virtual_ipaddress {
    $ip/24 dev eth3
  }
}
END
  keepalived --use-file=/run/keepalived.conf --pid=/run/k.pid --vrrp_pid=/run/kv.pid --dont-fork --log-console >/lab/peer.log 2>&1 &
  ;;
pacemaker)
  # The shortest timeouts, by corosync.conf(5):
  # - token: the silence after which a node is lost. It is divided by 0.2 more than the number of retransmits,
  #   and the result must be at least 30 ms. With three retransmits, that allows Holdfast's own 100 ms.
  # - token_coefficient: by default, the third node would add 650 ms to the token.
  # - consensus: it must be at least 1.2 times the token, which is its default.
  # - join: the minimum.
  # - link_mode: a passive link would take over only after the token has expired, so both links carry each packet.
  # - knet_ping_*: derived from this token, they would be shorter than the 200 ms in which knet looks at its links.
  shortest="token: 100
  token_retransmits_before_loss_const: 3
  token_coefficient: 0
  join: 30
  link_mode: active
  $(printf 'interface {\n linknumber: %s\n knet_ping_interval: 200\n knet_ping_timeout: 1000\n}\n' 0 1)"
  case $tuning in default | disk | postgresql) times= ;; *) times=$shortest ;; esac
  mkdir -p /etc/corosync /var/log/corosync /run/corosync
  {
    printf 'totem {\n  version: 2\n  cluster_name: lab\n  transport: knet\n'
    printf '  crypto_cipher: none\n  crypto_hash: none\n  %s\n}\n' "$times"
    printf 'nodelist {\n'
    for n in 1 2 3; do
      printf '  node {\n    name: node%s\n    nodeid: %s\n' $n $n
      printf '    ring0_addr: 10.99.1.%s\n    ring1_addr: 10.99.2.%s\n  }\n' $((10 + n)) $((10 + n))
    done
    printf '}\nquorum {\n  provider: corosync_votequorum\n}\n'
    printf 'logging {\n  to_logfile: yes\n  logfile: /lab/corosync.log\n  to_syslog: no\n}\n'
  } > /etc/corosync/corosync.conf
  # Answers at once that the machine is off: no real one is as fast.
  cat > /usr/sbin/fence_lab <<'END'
#!/bin/sh
[ "$1" = -o ] && action=$2 || while read -r line; do case $line in action=*) action=${line#*=};; esac; done
[ "$action" = metadata ] && cat <<XML
<?xml version="1.0"?><resource-agent name="fence_lab" shortdesc="power of the laboratory"><longdesc>Says yes.</longdesc>
<parameters><parameter name="action" unique="0" required="1"><content type="string" default="off"/><shortdesc lang="en">-</shortdesc></parameter>
<parameter name="port" unique="0" required="0"><content type="string"/><shortdesc lang="en">node</shortdesc></parameter></parameters>
<actions><action name="on" automatic="0"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/><action name="metadata"/></actions>
</resource-agent>
XML
exit 0
END
  # fence_scsi wants PREEMPT AND ABORT, which the target of the native laboratory has not: there a bare PREEMPT stands for it.
  cat > /run/sg_persist <<'END'
#!/bin/sh
/usr/bin/sg_persist "$@" && exit
status=$?
case " $* " in *' -A '*) exec /usr/bin/sg_persist $(echo " $* " | sed 's/ -A / -P /') ;; esac
exit $status
END
  chmod +x /usr/sbin/fence_lab /run/sg_persist
  mkdir -p /run/cluster
  # The agent Filesystem wants to load a module; the kernel of this machine has it.
  command -v modprobe >/dev/null || { printf '#!/bin/sh\n' > /usr/sbin/modprobe; chmod +x /usr/sbin/modprobe; }
  # Debian 12's agents call `crm_attribute -p -v -INFINITY`, in which its Pacemaker takes the score for more options.
  sed -i 's/crm_attribute -p \$@/crm_attribute --promotion $@/' /usr/lib/ocf/lib/heartbeat/ocf-shellfuncs
  rm -rf /var/lib/pacemaker/cib/* /var/lib/corosync/*
  corosync
  mkdir -p /var/log/pacemaker; chown hacluster:haclient /var/log/pacemaker
  PCMK_logfile=/lab/pacemaker.log setsid pacemakerd </dev/null >/lab/peer.log 2>&1 &
  ;;
esac
