# Written by `holdfast join` for a node that joined a running cluster.
#
# The members below only tell this node where to connect first. `holdfast members` and `holdfast groups`
# show the current state. Change timeouts, interconnects and addresses with `holdfast apply`.

cluster: stored-2363c02e
node: node3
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
    peer-id: 12D3KooWA85wkCLMaE1W2rZTzxsxunLGXkkdqut2R9Q65rMNJF1B
    addresses:
      a: 127.77.202.1:17400
      b: 127.78.202.1:17400
  - name: node2
    number: 2
    peer-id: 12D3KooWAQm4aw2DiHdJ7EFFPF2r8aPUo1Sby68NckzYNWPbQ7CH
    addresses:
      a: 127.77.202.2:17400
      b: 127.78.202.2:17400
  - name: node3
    number: 3
    peer-id: 12D3KooWHwfgedg321Ae1KdfN2RkZwBHxtytAni89cxcrTQCSMUa
    addresses:
      a: 127.77.202.3:17400
      b: 127.78.202.3:17400
notifications: [{ command: ["true"], least: critical }]
