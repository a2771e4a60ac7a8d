# Written by `holdfast join` for a node that joined a running cluster.
#
# The members below only tell this node where to connect first. `holdfast members` and `holdfast groups`
# show the current state. Change timeouts, interconnects and addresses with `holdfast apply`.

cluster: pair-2363c02e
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
    peer-id: 12D3KooWAeb78SnYZkY4S9L3qxkDuHRyj8TnbP7KaYsbYX3dhtUi
    addresses:
      a: 127.77.202.1:17400
      b: 127.78.202.1:17400
  - name: node2
    number: 2
    peer-id: 12D3KooWLo1gphWUjNhuYD4zUxVTuxvA9YRaUmtMCA3tSoJ7wUQA
    addresses:
      a: 127.77.202.2:17400
      b: 127.78.202.2:17400
notifications: [{ command: ["true"], least: critical }]
