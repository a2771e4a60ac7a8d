# yaml-language-server: $schema=../holdfast.schema.json
#
# An agent of your own in JavaScript: /etc/holdfast/agents/queue.js on every node. It runs inside the daemon.
# Put in your own values, then run `holdfast apply -f module.yaml`.
groups:
  - name: queue
    resources:
      - name: disk
        type: disk
        parameters:
          identity: naa.600140500000000000000000000000a1 # cat /sys/block/sdX/device/wwid
      - name: data
        type: filesystem
        parameters:
          disk: disk
          directory: /srv/queue
          type: ext4
          options: [noatime]
      - name: queue
        type: module
        needs: [data]
        parameters:
          module: queue
          parameters: { spool: /srv/queue, workers: 4 }
