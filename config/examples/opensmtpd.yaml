# yaml-language-server: $schema=../holdfast.schema.json
#
# OpenSMTPD on a shared disk. `holdfast recipe opensmtpd` prints such a file with your values.
groups:
  - name: mail
    wait-for-lease: true # The disk cannot stop an old owner from sending.
    resources:
      - { type: disk, identity: naa.600140500000000000000000000000a1 }
      - { type: filesystem, directory: /var/spool/smtpd }
      - { type: floating-ip, address: 192.0.2.10/24 }
      - { type: opensmtpd }
