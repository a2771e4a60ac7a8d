# yaml-language-server: $schema=../holdfast.schema.json
#
# A program that stays in the foreground. No shell reads the command.
# Put in your own values, then run `holdfast apply -f application.yaml`.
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
          directory: /srv/web
          type: ext4
          options: [noatime]
      - name: address
        type: floating-ip
        parameters:
          address: 192.0.2.10/24
          device: eth0
      - name: server
        type: application
        needs: [data, address]
        parameters:
          command: [/usr/bin/python3, -m, http.server, "8080"]
          user: nobody
          directory: /srv/web
          environment: { PYTHONUNBUFFERED: 1 } # passwords belong in an `environment-file`
          readiness: { http: "http://192.0.2.10:8080/" }
