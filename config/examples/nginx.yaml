# yaml-language-server: $schema=../holdfast.schema.json
#
# nginx on a shared disk. `holdfast recipe nginx` prints such a file with your values.
groups:
  - name: web
    resources:
      - { type: disk, identity: naa.600140500000000000000000000000a1 }
      - { type: filesystem, directory: /srv/web }
      - { type: floating-ip, address: 192.0.2.10/24 }
      - { type: nginx, directory: /srv/web/data }
