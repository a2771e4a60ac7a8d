# yaml-language-server: $schema=../holdfast.schema.json
#
# A file system that all nodes mount and write at once, and a group that keeps its data there.
# See volumes.md in the manual: /usr/share/doc/holdfast/docs.
# Put in your own values. Run `holdfast apply -f volume.yaml`.
# Then `holdfast disk format IDENTITY --type gfs2 --journals 3` sets up an empty disk.
volumes:
  - name: shared
    disk:
      identity: naa.600140500000000000000000000000b1 # cat /sys/block/sdX/device/wwid
    cluster-filesystem:
      type: gfs2
      directory: /srv/shared
      options: [noatime]
    interconnect: lan-a # carries the locks, without encryption

# A volume needs no group. This one runs on one node at a time, and its failover needs no mount.
groups:
  - name: downloads
    resources:
      - name: data
        type: volume
        parameters:
          volume: shared
      - name: address
        type: floating-ip
        parameters:
          address: 192.0.2.10/24
          device: eth0
      - name: server
        type: application
        needs: [data, address]
        parameters:
          command: [python3, -m, http.server, "8080", --bind, 192.0.2.10, --directory, /srv/shared]
          user: www-data
