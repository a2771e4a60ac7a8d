# etcd.sh NODE TUNING, in a node: starts a member of Patroni's etcd. Its log is on the disk that otherwise has Holdfast's.
me=$1 net=10.99.3
ip=$net.1$me
# If etcd's leader dies too, its successor renews each lease, so the election adds to Patroni's outage. A needless election
# demotes no primary, so etcd gets Holdfast's 100 ms. It demands that five heartbeats fit into them.
[ "$2" = postgresql ] && times= || times='--election-timeout 100 --heartbeat-interval 20'
cd /
env -i setsid etcd --name "node$me" --data-dir /var/lib/holdfast/etcd $times \
  --listen-peer-urls "http://$ip:2380" --initial-advertise-peer-urls "http://$ip:2380" \
  --listen-client-urls "http://$ip:2379" --advertise-client-urls "http://$ip:2379" \
  --initial-cluster "node1=http://$net.11:2380,node2=http://$net.12:2380,node3=http://$net.13:2380" \
  </dev/null >/lab/etcd.log 2>&1 &
