# yaml-language-server: $schema=../holdfast.schema.json
#
# A systemd unit. First run `systemctl disable --now nginx` on every node.
# Put in your own values, then run `holdfast apply -f systemd.yaml`.
groups:
  - name: web
    resources:
      - name: disk
        type: disk
        parameters:
          identity: naa.600140500000000000000000000000a1 # cat /sys/block/sdX/device/wwid
      - name: data
        type: filesystem
        parameters:
          disk: disk
          directory: /var/www
          type: ext4
          options: [noatime]
      - name: address
        type: floating-ip
        parameters:
          address: 192.0.2.10/24
          device: eth0
      - name: nginx
        type: systemd
        needs: [data, address]
        parameters:
          unit: nginx.service
          readiness: { tcp: "192.0.2.10:80" }
