# Written by `holdfast init` for the first node of a cluster.
#
# Add nodes with `holdfast invite` and `holdfast join`. The cluster's log keeps members and groups.
# After the first start, change timeouts, interconnects and addresses with `holdfast apply`.
# /usr/share/holdfast/three-nodes.yaml explains every key. `holdfast config check` checks this file.

cluster: pair-924a8414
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
    peer-id: 12D3KooWRZg9Ys1znAHRmWJxCRFdoYcXZqXhWiAXvT8wj66i57tw
    addresses:
      a: 127.77.204.1:17400
      b: 127.78.204.1:17400
notifications: [{ command: ["true"], least: critical }]
