# yaml-language-server: $schema=../holdfast.schema.json
#
# An NFS server whose clients keep their open files and locks in a failover. Prepare every node:
#   apt install nfs-kernel-server && systemctl mask --now nfs-server nfs-mountd nfsdcld rpc-statd
# Put in your own values, then run `holdfast apply -f nfs-server.yaml`.
groups:
  - name: share
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: filesystem
        directory: /srv/share
      - type: nfs-server
        directory: /srv/share/server
        address: 192.0.2.10
      - type: nfs-export
        directory: /srv/share/files
        clients: [192.0.2.21, 192.0.2.22] # NFS has no login: these machines may read and write.
        options: [rw, sync, fsid=1]
      - type: floating-ip
        address: 192.0.2.10/24
