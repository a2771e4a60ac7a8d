#!/usr/bin/env bash
# boot-guests.sh IMAGE_URL DIRECTORY: boots three guests from a cloud image under libvirt, for the hosted workflow.
# With DIRECTORY/ssh-config they are node1, node2 and witness. Each has the empty disk /dev/vdb.
# It needs sudo, and never removes the guests, so use it only on a machine that is thrown away.
set -euo pipefail
url=$1 directory=$2
readonly POOL=/var/lib/libvirt/images

mkdir -p "$directory"
cd "$directory"
sudo curl --fail --silent --show-error --location --retry 3 --output $POOL/base.qcow2 "$url"
ssh-keygen -q -t ed25519 -N '' -f key
cat >user-data <<END
#cloud-config
users:
  - { name: tester, shell: /bin/bash, sudo: "ALL=(ALL) NOPASSWD:ALL", ssh_authorized_keys: ["$(cat key.pub)"] }
END
cat >ssh-config <<END
User tester
IdentityFile $PWD/key
UserKnownHostsFile /dev/null
StrictHostKeyChecking no
LogLevel ERROR
END

sudo virsh net-list --name | grep -x default || sudo virsh net-start default
network=$(sudo virsh net-dumpxml default | sed -n "s/.*<ip address='\([0-9.]*\)\.1'.*/\1/p")
number=10
for name in node1 node2 witness; do
  number=$((number + 1))
  mac=52:54:00:00:00:$number address=$network.$number
  printf 'Host %s\nHostName %s\n' $name "$address" >>ssh-config
  sudo virsh net-update default add ip-dhcp-host "<host mac='$mac' ip='$address'/>" --live
  sudo cloud-localds --hostname $name $POOL/$name-seed.img user-data
  sudo qemu-img create -q -f qcow2 -F qcow2 -b $POOL/base.qcow2 $POOL/$name.qcow2 16G
  sudo qemu-img create -q -f qcow2 $POOL/$name-leg.qcow2 1G
  # The seed is an ordinary disk. With --cloud-init, libvirt would turn the guest off at its first reset.
  sudo virt-install --name $name --import --virt-type kvm --cpu host-passthrough --vcpus 2 --memory 2048 \
    --osinfo linux2022 --network network=default,model=virtio,mac=$mac \
    --disk $POOL/$name.qcow2,bus=virtio --disk $POOL/$name-leg.qcow2,bus=virtio \
    --disk $POOL/$name-seed.img,bus=virtio,readonly=on \
    --serial file,path=/var/log/libvirt/qemu/$name-console.log --noautoconsole
done

deadline=$((SECONDS + 600))
for name in node1 node2 witness; do
  until ssh -F ssh-config -o BatchMode=yes -o ConnectTimeout=10 $name test -e /var/lib/cloud/instance/boot-finished; do
    ((SECONDS < deadline)) || { echo "$name has not booted." >&2; exit 1; }
    sleep 5
  done
done
