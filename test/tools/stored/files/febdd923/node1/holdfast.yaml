# Written by `holdfast init` for the first node of a cluster.
#
# Add nodes with `holdfast invite` and `holdfast join`. The cluster's log keeps members and groups.
# After the first start, change timeouts, interconnects and addresses with `holdfast apply`.
# /usr/share/holdfast/three-nodes.yaml explains every key. `holdfast config check` checks this file.

cluster: stored-febdd923
node: node1
timeouts:
  detection: 2s
  lease: 6s
interconnects:
  - a
  - b
members:
  - name: node1
    number: 1
    peer-id: 12D3KooWLKseB7XNCscSdEt8FceZ99gtKCVEGNYzM3UCzYk711PZ
    addresses:
      a: 127.77.203.1:17400
      b: 127.78.203.1:17400
notifications: [{ command: ["true"], least: critical }]
groups:
  - name: shop
    uses:
      memory: 2
    failback: 02:00-04:00
    resources:
      - name: disk
        type: disk
        identity: naa.600140500000000000000000000000a1
      - name: data
        type: filesystem
        disk: disk
        directory: /srv/shop
      - name: address
        type: floating-ip
        device: public0
        address: 192.0.2.10/24
      - name: web
        type: systemd
        unit: shop.service
        needs:
          - data
          - address
  - name: db
    resources:
      - name: disk
        type: disk
        identity: naa.600140500000000000000000000000a2
      - name: data
        type: filesystem
        disk: disk
        directory: /srv/db
      - name: address
        type: floating-ip
        device: public0
        address: 192.0.2.11/24
      - name: database
        type: postgresql
        directory: /srv/db/data
        critical: false
