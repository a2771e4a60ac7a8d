groups:
  - name: web-server
    preferred: [gamma]
    after: [db]
    apart: [db]
    resources:
      - name: power-fence
        type: power-fence
        parameters:
          action: reboot
          devices:
            - node: alpha
              program: fence_apc
              options:
                ip: 198.51.100.9
                password_script: # fill in: a program that prints the password
                port: "1"
            - node: beta
              program: fence_apc
              options:
                ip: 198.51.100.9
                password_script: # fill in: a program that prints the password
                port: "2"
            - node: gamma
              program: fence_apc
              options:
                ip: 198.51.100.9
                password_script: # fill in: a program that prints the password
                port: "3"
      - name: web-ip
        type: floating-ip
        needs: [power-fence]
        parameters:
          address: 192.0.2.11/24
          device: # fill in: the network device, such as eth0
      - name: web-server
        type: systemd
        needs: [web-ip]
        start-timeout: 45s
        stop-timeout: 45s
        monitor-interval: 10s
        monitor-timeout: 45s
        parameters:
          unit: nginx
  - name: db
    preferred: [beta]
    failback: now
    never: [gamma]
    restarts:
      count: 2
      within: 600s
    resources:
      - name: disk-shop-data
        type: disk
        parameters:
          identity: # fill in: the identity of the disk of shop-data; add a disk for each further line of `pvs`
          reservation-type: write-exclusive-registrants-only
      - name: vg-shop-data
        type: volume-group
        parameters:
          name: shop-data
          disks: [disk-shop-data]
      - name: db-fs
        type: filesystem
        needs: [vg-shop-data]
        parameters:
          disk: vg-shop-data
          volume: pg
          directory: /srv/db
          type: xfs
          options: [noatime]
      - name: db-ip
        type: floating-ip
        needs: [db-fs]
        parameters:
          address: 192.0.2.10/24
          device: eth1
      - name: postgres
        type: ocf
        needs: [db-ip]
        start-timeout: 300s
        stop-timeout: 45s
        monitor-interval: 15s
        monitor-timeout: 30s
        parameters:
          agent: heartbeat:pgsql
          parameters:
            pgdata: /srv/db/data
            start_opt: -p 5433
  - name: caches-alpha
    only: [alpha]
    resources:
      - name: cache
        type: systemd
        start-timeout: 45s
        stop-timeout: 45s
        parameters:
          unit: memcached
  - name: caches-beta
    only: [beta]
    resources:
      - name: cache
        type: systemd
        start-timeout: 45s
        stop-timeout: 45s
        parameters:
          unit: memcached
