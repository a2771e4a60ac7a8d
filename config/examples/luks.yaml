# yaml-language-server: $schema=../holdfast.schema.json
#
# An encrypted shared disk. Make a key, and copy it to every node:
#   (umask 077; head -c 64 /dev/urandom > /root/files.key)
# Put in your own values. `holdfast disk prepare -f luks.yaml` sets up empty disks.
# Then run `holdfast apply -f luks.yaml`.
groups:
  - name: files
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: luks
        key-file: /root/files.key
      - type: filesystem
        directory: /srv/files
