# yaml-language-server: $schema=../holdfast.schema.json
#
# Redis on a shared disk. `holdfast recipe redis` prints such a file with your values.
groups:
  - name: cache
    resources:
      - { type: disk, identity: naa.600140500000000000000000000000a1 }
      - { type: filesystem, directory: /srv/cache }
      - { type: floating-ip, address: 192.0.2.10/24 }
      - { type: redis, directory: /srv/cache/data }
