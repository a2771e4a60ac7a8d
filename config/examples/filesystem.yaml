# yaml-language-server: $schema=../holdfast.schema.json
#
# A file system on a shared disk. Make it with `holdfast disk format`, and keep it out of /etc/fstab.
# Put in your own values, then run `holdfast apply -f filesystem.yaml`.
groups:
  - name: files
    resources:
      - name: disk
        type: disk
        parameters:
          identity: naa.600140500000000000000000000000a1 # cat /sys/block/sdX/device/wwid
      - name: data
        type: filesystem
        parameters:
          disk: disk
          directory: /srv/files
          type: ext4
          options: [noatime]
