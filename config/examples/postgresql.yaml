# yaml-language-server: $schema=../holdfast.schema.json
#
# PostgreSQL on a shared disk. `holdfast recipe postgresql` prints such a file with your values.
groups:
  - name: db
    resources:
      - { type: disk, identity: naa.600140500000000000000000000000a1 }
      - { type: filesystem, directory: /srv/db }
      - { type: floating-ip, address: 192.0.2.10/24 }
      - type: postgresql
        directory: /srv/db/data
        # Limits the crash recovery in a failover. A longer time, or none, allows more writes per second.
        recovery-time: 20s
