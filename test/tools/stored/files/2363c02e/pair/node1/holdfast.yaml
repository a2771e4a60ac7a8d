# Written by `holdfast init` for the first node of a cluster.
#
# Add nodes with `holdfast invite` and `holdfast join`. The cluster's log keeps members and groups.
# After the first start, change timeouts, interconnects and addresses with `holdfast apply`.
# /usr/share/holdfast/three-nodes.yaml explains every key. `holdfast config check` checks this file.

cluster: pair-2363c02e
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
    peer-id: 12D3KooWAeb78SnYZkY4S9L3qxkDuHRyj8TnbP7KaYsbYX3dhtUi
    addresses:
      a: 127.77.202.1:17400
      b: 127.78.202.1:17400
notifications: [{ command: ["true"], least: critical }]
