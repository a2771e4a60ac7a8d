# yaml-language-server: $schema=../holdfast.schema.json
#
# A file system that all nodes mount and write at once, and a group that keeps its data there.
# See /usr/share/doc/holdfast/docs/configure/volumes.md.
# Put in your own values. Run `holdfast apply -f volume.yaml`.
# Then `holdfast disk format IDENTITY --type gfs2 --journals 3` sets up an empty disk.
volumes:
  - name: shared
    disk:
      identity: naa.600140500000000000000000000000b1 # from `holdfast disk list`
    cluster-filesystem:
      type: gfs2
      directory: /srv/shared
      options: [noatime]
    interconnect: lan-a # carries the locks

# A volume needs no group. This one runs on one node at a time, and its failover needs no mount.
groups:
  - name: downloads
    resources:
      - type: volume
        volume: shared
      - type: floating-ip
        address: 192.0.2.10/24
      - name: server
        type: application
        command: [python3, -m, http.server, "8080", --bind, 192.0.2.10, --directory, /srv/shared]
        user: www-data
