# yaml-language-server: $schema=../holdfast.schema.json
#
# An NFS export. Run the NFS server on every node. The address comes last, so clients always find the export.
# Put in your own values, then run `holdfast apply -f nfs-export.yaml`.
groups:
  - name: share
    resources:
      - name: disk
        type: disk
        parameters:
          identity: naa.600140500000000000000000000000a1 # cat /sys/block/sdX/device/wwid
      - name: data
        type: filesystem
        parameters:
          disk: disk
          directory: /srv/share
          type: ext4
          options: [noatime]
      - name: export
        type: nfs-export
        needs: [data]
        parameters:
          directory: /srv/share
          clients: [192.0.2.0/24]
          options: [rw, sync, fsid=1]
      - name: address
        type: floating-ip
        needs: [export]
        parameters:
          address: 192.0.2.10/24
          device: eth0
