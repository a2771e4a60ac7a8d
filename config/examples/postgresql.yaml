# yaml-language-server: $schema=../holdfast.schema.json
#
# PostgreSQL on a shared disk, behind a floating address. Use it with `holdfast apply -f FILE`.
#
# Replace the values on the lines marked "yours". The first start creates an empty database in
# /srv/db/data. Its settings live there too, so they move with the group. The distribution's own instance of
# PostgreSQL is not used.
groups:
  - name: db
    resources:
      - name: disk
        type: disk
        parameters:
          identity: IDENTITY # yours, such as naa.6001405…
          reservation-type: write-exclusive-registrants-only # works with one path and with multipath

      - name: data
        type: filesystem
        parameters:
          disk: disk
          directory: /srv/db
          type: ext4
          options: [noatime]

      - name: address
        type: floating-ip
        parameters:
          address: 192.0.2.10/24 # yours: a free address in the clients' network
          device: eth0 # yours: the nodes' device in that network

      - name: postgresql
        type: application
        needs: [data, address]
        start-timeout: 5min # After a crash, PostgreSQL replays its log first.
        stop-timeout: 90s
        monitor-interval: 5s
        monitor-timeout: 10s
        parameters:
          environment:
            PATH: /usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/sbin:/bin # 15 is the version of Debian 12.
            PGDATA: /srv/db/data
          # Runs as root before each start.
          recover:
            - sh
            - -ec
            - |
              if [ ! -e "$PGDATA" ]; then
                rm -rf "$PGDATA.new"
                install -d -o postgres -g postgres "$PGDATA.new"
                setpriv --reuid=postgres --regid=postgres --init-groups \
                  initdb --locale=C.UTF-8 --auth-local=peer --auth-host=scram-sha-256 "$PGDATA.new"
                echo 'host all all samenet scram-sha-256' >> "$PGDATA.new/pg_hba.conf"
                sync -f "$PGDATA.new"
                mv "$PGDATA.new" "$PGDATA"
                sync -f "$PGDATA"
              fi
              cd "$PGDATA"
              # The user postgres may have another number on each node.
              [ "$(stat -c %U:%G .)" = postgres:postgres ] || chown -hR postgres:postgres .
              # The lock files of a dead node may name an unrelated process of this node.
              [ "/proc/$(head -n 1 postmaster.pid 2>/dev/null)/cwd" -ef . ] || rm -f postmaster.pid .s.PGSQL.*
          command: [setpriv, --reuid=postgres, --regid=postgres, --init-groups,
            postgres, -k, /srv/db/data, -h, 192.0.2.10] # yours, as above
          progress: postgresql # The start timeout counts from the last step of a recovery.
          stop-signal: SIGINT # Ends the clients' sessions instead of waiting for them.
          readiness:
            # Status 1 of pg_isready means that PostgreSQL recovers. Status 75 tells Holdfast so.
            command: [setpriv, --reuid=postgres, --regid=postgres, --init-groups,
              sh, -c, 'pg_isready -t 0 -h /srv/db/data || exit $(($? == 1 ? 75 : 1))']
