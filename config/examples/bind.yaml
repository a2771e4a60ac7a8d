# yaml-language-server: $schema=../holdfast.schema.json
#
# A directory of a shared file system, at the place where an application expects it.
# Put in your own values. `holdfast disk prepare -f bind.yaml` sets up empty disks.
# Then run `holdfast apply -f bind.yaml`.
groups:
  - name: files
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: filesystem
        directory: /srv/files
      - type: bind
        subdirectory: www
        directory: /var/www
