# yaml-language-server: $schema=../holdfast.schema.json
#
# Samba on a shared disk. `holdfast recipe samba` prints such a file with your values.
groups:
  - name: files
    resources:
      - { type: disk, identity: naa.600140500000000000000000000000a1 }
      - { type: filesystem, directory: /srv/files }
      - { type: floating-ip, address: 192.0.2.10/24 }
      - { type: samba, directory: /srv/files/data }
