groups:
  - name: web-server
    preferred: [gamma]
    after: [db]
    apart: [db]
    resources:
      - name: power-fence
        type: power-fence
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
        address: 192.0.2.11/24
      - name: web-server
        type: systemd
        unit: nginx
        start-timeout: 45s
        stop-timeout: 45s
        monitor-interval: 10s
        monitor-timeout: 45s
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
        identity: # fill in: the identity of the disk of shop-data; add a disk for each further line of `pvs`
      - name: vg-shop-data
        type: volume-group
        vgname: shop-data
        disks: [disk-shop-data]
      - name: db-fs
        type: filesystem
        disk: vg-shop-data
        volume: pg
        directory: /srv/db
        fstype: xfs
        options: [noatime]
      - name: db-ip
        type: floating-ip
        address: 192.0.2.10/24
        device: eth1
      - name: postgres
        type: ocf
        agent: heartbeat:pgsql
        parameters:
          pgdata: /srv/db/data
          start_opt: -p 5433
        start-timeout: 300s
        stop-timeout: 45s
        monitor-interval: 15s
        monitor-timeout: 30s
  - name: caches-alpha
    only: [alpha]
    resources:
      - name: cache
        type: systemd
        unit: memcached
        start-timeout: 45s
        stop-timeout: 45s
  - name: caches-beta
    only: [beta]
    resources:
      - name: cache
        type: systemd
        unit: memcached
        start-timeout: 45s
        stop-timeout: 45s
