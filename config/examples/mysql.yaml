# yaml-language-server: $schema=../holdfast.schema.json
#
# MySQL on a shared disk. Install the server and its client on every node, and disable the unit of the package.
groups:
  - name: db
    resources:
      - { type: disk, identity: naa.600140500000000000000000000000a1 }
      - { type: filesystem, directory: /srv/db }
      - { type: floating-ip, address: 192.0.2.10/24 }
      - { type: mysql, directory: /srv/db/data }
