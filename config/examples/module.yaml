# yaml-language-server: $schema=../holdfast.schema.json
#
# An agent of your own in JavaScript: /etc/holdfast/agents/queue.js on every node. It runs inside the daemon.
# Put in your own values, then run `holdfast apply -f module.yaml`.
groups:
  - name: queue
    resources:
      - type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - type: filesystem
        directory: /srv/queue
        options: [noatime]
      - name: queue
        type: module
        module: queue
        parameters: { spool: /srv/queue, workers: 4 }
