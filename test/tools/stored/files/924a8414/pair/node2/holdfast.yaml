# Written by `holdfast join` for a node that joined a running cluster.
#
# The members below only tell this node where to connect first. `holdfast members` and `holdfast groups`
# show the current state. Change timeouts, interconnects and addresses with `holdfast apply`.

cluster: pair-924a8414
node: node2
invited: true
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
  - name: node2
    number: 2
    peer-id: 12D3KooWRjTasdztz4RuAWqcri3dknRxzooUnBVhFyZ3Bunphq4a
    addresses:
      a: 127.77.204.2:17400
      b: 127.78.204.2:17400
notifications: [{ command: ["true"], least: critical }]
