# yaml-language-server: $schema=../holdfast.schema.json
#
# A file system on a shared disk. Make it with `holdfast disk format`, and keep it out of /etc/fstab.
# Put in your own values, then run `holdfast apply -f filesystem.yaml`.
groups:
  - name: files
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: filesystem
        directory: /srv/files
        options: [noatime]
