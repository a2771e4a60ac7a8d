# Written by `holdfast init` for the first node of a cluster.
#
# Add nodes with `holdfast invite` and `holdfast join`. The cluster's log keeps members and groups.
# After the first start, change times, interconnects and addresses with `holdfast apply`.
# /usr/share/holdfast/three-nodes.yaml explains every key. `holdfast config check` checks this file.

cluster: stored-483e3789
node: node1
profile: safe
interconnects:
  - a
  - b
members:
  - name: node1
    number: 1
    peer-id: 12D3KooWEyXtjcuFr8cP95LH4QhkR2a8epYxYjAonPN3WEoYhvTq
    addresses:
      a: 127.77.201.1:17400
      b: 127.78.201.1:17400
notifications: [{ command: ["true"], least: critical }]
groups:
  - name: shop
    uses:
      memory: 2
    failback: 02:00-04:00
    resources:
      - name: disk
        type: disk
        parameters:
          identity: naa.600140500000000000000000000000a1
      - name: data
        type: filesystem
        parameters:
          disk: disk
          directory: /srv/shop
          type: ext4
      - name: address
        type: floating-ip
        parameters:
          device: public0
          address: 192.0.2.10/24
      - name: web
        type: systemd
        needs:
          - data
          - address
        parameters:
          unit: shop.service
  - name: queue
    resources:
      - name: queue
        type: module
        parameters:
          module: queue
          parameters:
            workers: 4
