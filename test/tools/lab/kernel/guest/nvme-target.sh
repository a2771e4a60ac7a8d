# nvme-target.sh IDENTITY…: in the storage guest, exports /dev/ubdb, /dev/ubdc, … as NVMe namespaces with reservations.
# It listens on the SAN, and on the first interconnect for a second path.
set -e
mountpoint -q /sys/kernel/config || mount -t configfs none /sys/kernel/config
cd /sys/kernel/config/nvmet
san=$PWD/subsystems/nqn.2026-01.lab:san
mkdir $san; echo 1 > $san/attr_allow_any_host
id=0
for disk in /dev/ubd[b-p]; do
  id=$((id + 1)); at=$san/namespaces/$id; mkdir $at
  echo $disk > $at/device_path; printf %s "${1#uuid.}" > $at/device_uuid; shift
  for switch in resv_enable enable; do echo 1 > $at/$switch; done
done
for network in 0 1; do
  at=ports/$((network + 1)); mkdir $at
  for one in trtype=tcp adrfam=ipv4 traddr=10.99.$network.10 trsvcid=4420; do echo ${one#*=} > $at/addr_${one%=*}; done
  ln -s $san $at/subsystems/san
done
