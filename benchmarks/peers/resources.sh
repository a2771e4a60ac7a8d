# resources.sh TUNING, in one node: what Pacemaker runs. Three nodes decide by quorum. With `fenced` a lost node has to be
# switched off first; with `disk` and `disk-tuned` it is kept from the disk, which is then mounted.
# `postgresql` and `postgresql-tuned` are `disk` with the database in place of the small application.
# `postgresql-sync` is `fenced` with a primary and a standby. Without fencing, a primary that is cut off could give up its
# standby, and acknowledge commits alone. The timeouts of the database's operations are those that its agent advises.
nodes="node1 node2 node3" ip=10.99.3.100
value() { printf '<nvpair id="%s-%s" name="%s" value="%s"/>' "$1" "$2" "$2" "$3"; }
for i in $(seq 300); do [ "$(crm_node -p 2>/dev/null | wc -w)" = 3 ] && cibadmin -Q >/dev/null 2>&1 && break; sleep 0.2; done
fence=true filesystem=
case $1 in
fenced | postgresql-sync)
  cibadmin -C -o resources -X "<primitive id='power' class='stonith' type='fence_lab'><instance_attributes id='power-a'>
   $(value power pcmk_host_list "$nodes")$(value power pcmk_reboot_action off)</instance_attributes></primitive>"
  ;;
disk* | postgresql*)
  cibadmin -C -o resources -X "<primitive id='power' class='stonith' type='fence_scsi'><instance_attributes id='power-a'>
   $(value power pcmk_host_list "$nodes")$(value power pcmk_reboot_action off)$(value power pcmk_monitor_action metadata)
   $(value power devices /dev/lab/lun0)$(value power sg_persist_path /run/sg_persist)</instance_attributes>
   <meta_attributes id='power-m'>$(value power provides unfencing)</meta_attributes></primitive>"
  filesystem="<primitive id='data' class='ocf' provider='heartbeat' type='Filesystem'><instance_attributes id='data-a'>
   $(value data device /dev/lab/lun0)$(value data directory /srv/data)$(value data fstype ext4)</instance_attributes></primitive>"
  ;;
*) fence=false ;;
esac
crm_attribute -t crm_config -n stonith-enabled -v $fence && crm_attribute -t crm_config -n cluster-delay -v 10s

address="<primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='ip-a'>
  $(value ip ip $ip)$(value ip cidr_netmask 24)$(value ip nic eth3)
 </instance_attributes><operations><op id='ip-m' name='monitor' interval='10s'/></operations></primitive>"

# database PARAMETERS OPERATIONS
database() {
  echo "<primitive id='app' class='ocf' provider='heartbeat' type='pgsql'>
  <instance_attributes id='app-a'>$(value app pgctl "$POSTGRESQL_BIN/pg_ctl")$(value app psql "$POSTGRESQL_BIN/psql")
  $(value app pgdata /srv/data/postgresql)$(value app socketdir /run/postgresql)$1</instance_attributes>
  <operations><op id='app-start' name='start' interval='0' timeout='120s'/>
  <op id='app-stop' name='stop' interval='0' timeout='120s'/>$2</operations></primitive>"
}

group() { cibadmin -C -o resources -X "<group id='web'>$filesystem$address$1</group>"; }

# The address does not wait for the promotion, because a standby acknowledges no write. So clients get through as soon as
# PostgreSQL is promoted, and not only when the agent has noticed that. monitors.sh explains the intervals.
promotable() {
  replication="$(value app rep_mode sync)$(value app node_list 'node1 node2')$(value app master_ip $ip)
   $(value app primary_conninfo_opt "password=$PASSWORD")$(value app tmpdir /srv/data/agent)$(value app xlog_check_count 1)"
  operations="<op id='app-promote' name='promote' interval='0' timeout='120s'/>
   <op id='app-demote' name='demote' interval='0' timeout='120s'/><op id='app-notify' name='notify' interval='0' timeout='90s'/>
   <op id='app-m' name='monitor' interval='2s' timeout='30s'/>
   <op id='app-p' name='monitor' interval='1s' timeout='30s' role='Promoted'/>"
  cibadmin -M --allow-create -o configuration -X "<configuration><resources>$address
   <clone id='copies'><meta_attributes id='copies-m'>
    $(value copies promotable true)$(value copies clone-max 2)$(value copies notify true)</meta_attributes>
    $(database "$replication" "$operations")</clone></resources>
   <constraints><rsc_location id='only-votes' rsc='copies' node='node3' score='-INFINITY' resource-discovery='never'/>
    <rsc_colocation id='at-primary' rsc='ip' with-rsc='copies' with-rsc-role='Promoted' score='INFINITY'/>
   </constraints></configuration>"
}

case $1 in
postgresql-sync) promotable ;;
postgresql*) group "$(database '' "<op id='app-m' name='monitor' interval='30s' timeout='30s'/>")" ;;
*) group "<primitive id='app' class='ocf' provider='heartbeat' type='anything'><instance_attributes id='app-a'>
  $(value app binfile /run/application)</instance_attributes></primitive>" ;;
esac
