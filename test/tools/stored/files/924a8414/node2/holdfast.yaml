# Written by `holdfast join` for a node that joined a running cluster.
#
# The members below only tell this node where to connect first. `holdfast members` and `holdfast groups`
# show the current state. Change timeouts, interconnects and addresses with `holdfast apply`.

cluster: stored-924a8414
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
    peer-id: 12D3KooWQqPjco1z3iGhaeYP5z8DLyrGz3RrAJ151Ee6wqngoPKB
    addresses:
      a: 127.77.204.1:17400
      b: 127.78.204.1:17400
  - name: node2
    number: 2
    peer-id: 12D3KooWDNP6GWrYQSwqJcvpp66YJJ6JAtBa2wBFxvwYK5Sd1K68
    addresses:
      a: 127.77.204.2:17400
      b: 127.78.204.2:17400
notifications: [{ command: ["true"], least: critical }]
