# yaml-language-server: $schema=../holdfast.schema.json
#
# Two partitions of a shared disk, each with a file system.
# Put in your own values. `holdfast disk prepare -f partition.yaml` sets up empty disks.
# Then run `holdfast apply -f partition.yaml`.
groups:
  - name: files
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - name: first
        type: partition
        number: 1
        size: 10GiB
      - name: second
        type: partition
        number: 2
      - name: log
        type: filesystem
        disk: first
        directory: /srv/log
      - name: data
        type: filesystem
        disk: second
        directory: /srv/files
