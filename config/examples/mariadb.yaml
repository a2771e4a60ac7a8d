# yaml-language-server: $schema=../holdfast.schema.json
#
# MariaDB on a shared disk. `holdfast recipe mariadb` prints such a file with your values.
groups:
  - name: db
    resources:
      - { type: disk, identity: naa.600140500000000000000000000000a1 }
      - { type: filesystem, directory: /srv/db }
      - { type: floating-ip, address: 192.0.2.10/24 }
      - { type: mariadb, directory: /srv/db/data }
