# Written by `holdfast join` for a node that joined a running cluster.
#
# The members below only tell this node where to connect first. `holdfast members` and `holdfast groups`
# show the current state. Change timeouts, interconnects and addresses with `holdfast apply`.

cluster: stored-febdd923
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
    peer-id: 12D3KooWLKseB7XNCscSdEt8FceZ99gtKCVEGNYzM3UCzYk711PZ
    addresses:
      a: 127.77.203.1:17400
      b: 127.78.203.1:17400
  - name: node2
    number: 2
    peer-id: 12D3KooWKidMykyWSfCNhtBYBt3MgrGKvZeqfqZ9Z7ch3P8dyKvK
    addresses:
      a: 127.77.203.2:17400
      b: 127.78.203.2:17400
notifications: [{ command: ["true"], least: critical }]
