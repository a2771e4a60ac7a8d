# yaml-language-server: $schema=../holdfast.schema.json
#
# A systemd unit. First run `systemctl disable --now nginx` on every node.
# Put in your own values, then run `holdfast apply -f systemd.yaml`.
groups:
  - name: web
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: filesystem
        directory: /var/www
        options: [noatime]
      - type: floating-ip
        address: 192.0.2.10/24
      - name: nginx
        type: systemd
        unit: nginx.service
        readiness: { tcp: "192.0.2.10:80" }
