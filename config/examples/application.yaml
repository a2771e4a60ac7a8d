# yaml-language-server: $schema=../holdfast.schema.json
#
# A program that stays in the foreground. No shell reads the command.
# Put in your own values, then run `holdfast apply -f application.yaml`.
groups:
  - name: web
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: filesystem
        directory: /srv/web
        options: [noatime]
      - type: floating-ip
        address: 192.0.2.10/24
      - name: server
        type: application
        command: [/usr/bin/python3, -m, http.server, "8080"]
        user: nobody
        directory: /srv/web
        environment: { PYTHONUNBUFFERED: 1 } # passwords belong in an `environment-file`
        readiness: { http: "http://192.0.2.10:8080/" }
