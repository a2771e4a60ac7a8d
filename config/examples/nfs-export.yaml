# yaml-language-server: $schema=../holdfast.schema.json
#
# An NFS export. Run the NFS server on every node. The address comes last, so clients always find the export.
# Put in your own values, then run `holdfast apply -f nfs-export.yaml`.
groups:
  - name: share
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: filesystem
        directory: /srv/share
        options: [noatime]
      - type: nfs-export
        directory: /srv/share
        clients: [192.0.2.21, 192.0.2.22] # NFS has no login: these machines may read and write.
        options: [rw, sync, fsid=1]
      - type: floating-ip
        address: 192.0.2.10/24
