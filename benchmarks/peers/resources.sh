# resources.sh TUNING, in one node: what Pacemaker runs. Three nodes decide by quorum. With `fenced` a lost node has to be
# switched off first; with `disk` and `disk-tuned` it is kept from the disk, which is then mounted.
# `postgresql` is `disk` with the database in place of the small application, and with the timeouts that its agent advises.
nodes="node1 node2 node3"
value() { printf '<nvpair id="%s-%s" name="%s" value="%s"/>' "$1" "$2" "$2" "$3"; }
for i in $(seq 300); do [ "$(crm_node -p 2>/dev/null | wc -w)" = 3 ] && cibadmin -Q >/dev/null 2>&1 && break; sleep 0.2; done
fence=true filesystem=
case $1 in
fenced)
  cibadmin -C -o resources -X "<primitive id='power' class='stonith' type='fence_lab'><instance_attributes id='power-a'>
   $(value power pcmk_host_list "$nodes")$(value power pcmk_reboot_action off)</instance_attributes></primitive>"
  ;;
disk* | postgresql)
  cibadmin -C -o resources -X "<primitive id='power' class='stonith' type='fence_scsi'><instance_attributes id='power-a'>
   $(value power pcmk_host_list "$nodes")$(value power pcmk_reboot_action off)$(value power pcmk_monitor_action metadata)
   $(value power devices /dev/lab/lun0)$(value power sg_persist_path /run/sg_persist)</instance_attributes>
   <meta_attributes id='power-m'>$(value power provides unfencing)</meta_attributes></primitive>"
  filesystem="<primitive id='data' class='ocf' provider='heartbeat' type='Filesystem'><instance_attributes id='data-a'>
   $(value data device /dev/lab/lun0)$(value data directory /srv/data)$(value data fstype ext4)</instance_attributes></primitive>"
  ;;
*) fence=false ;;
esac
application="<primitive id='app' class='ocf' provider='heartbeat' type='anything'><instance_attributes id='app-a'>
  $(value app binfile /run/application)</instance_attributes></primitive>"
[ "$1" != postgresql ] || application="<primitive id='app' class='ocf' provider='heartbeat' type='pgsql'>
  <instance_attributes id='app-a'>$(value app pgctl "$POSTGRESQL_BIN/pg_ctl")$(value app psql "$POSTGRESQL_BIN/psql")
  $(value app pgdata /srv/data/postgresql)$(value app socketdir /run/postgresql)</instance_attributes>
  <operations><op id='app-start' name='start' interval='0' timeout='120s'/>
  <op id='app-stop' name='stop' interval='0' timeout='120s'/>
  <op id='app-m' name='monitor' interval='30s' timeout='30s'/></operations></primitive>"
crm_attribute -t crm_config -n stonith-enabled -v $fence && crm_attribute -t crm_config -n cluster-delay -v 10s
cibadmin -C -o resources -X "<group id='web'>$filesystem
 <primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='ip-a'>
  $(value ip ip 10.99.3.100)$(value ip cidr_netmask 24)$(value ip nic eth3)
 </instance_attributes><operations><op id='ip-m' name='monitor' interval='10s'/></operations></primitive>
 $application
</group>"
