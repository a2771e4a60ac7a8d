# yaml-language-server: $schema=../holdfast.schema.json
#
# An LVM volume group over two shared disks, with two file systems.
# Put in your own values. `holdfast disk prepare -f volume-group.yaml` sets up empty disks.
# Then run `holdfast apply -f volume-group.yaml`.
groups:
  - name: files
    resources:
      - name: disk-a
        type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - name: disk-b
        type: disk
        identity: naa.600140500000000000000000000000a2 # from `holdfast disk list`
      - type: volume-group
        vgname: shop
      - name: data
        type: filesystem
        volume: data
        size: 100GiB
        directory: /srv/files
      - name: log
        type: filesystem
        volume: log
        size: 10GiB
        directory: /srv/log
