# Written by `holdfast init` for the first node of a cluster.
#
# Add nodes with `holdfast invite` and `holdfast join`. The cluster's log keeps members and groups.
# After the first start, change times, interconnects and addresses with `holdfast apply`.
# /usr/share/holdfast/three-nodes.yaml explains every key. `holdfast config check` checks this file.

cluster: pair-483e3789
node: node1
profile: safe
interconnects:
  - a
  - b
members:
  - name: node1
    number: 1
    peer-id: 12D3KooWCYmPu4AQD8bYthvcuEBi4DNXqF2jiB8aXCBtxxV3NnQN
    addresses:
      a: 127.77.201.1:17400
      b: 127.78.201.1:17400
notifications: [{ command: ["true"], least: critical }]
