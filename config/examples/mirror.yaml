# yaml-language-server: $schema=../holdfast.schema.json
#
# A file system on two local disks, without shared storage. Both nodes need qemu-utils and dmsetup.
# Put in two empty disks of the same size, then run `holdfast apply -f mirror.yaml` and `holdfast mirror create mirrored`.
groups:
  - name: mirrored
    resources:
      - type: mirror
        legs:
          node1: /dev/disk/by-id/virtio-mirrored
          node2: /dev/disk/by-id/virtio-mirrored
      - { type: filesystem, directory: /srv/mirrored }
