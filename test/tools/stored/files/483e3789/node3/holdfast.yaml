# Written by `holdfast join` for a node that joined a running cluster.
#
# The members below only tell this node where to connect first. `holdfast members` and `holdfast groups`
# show the current state. Change times, interconnects and addresses with `holdfast apply`.

cluster: stored-483e3789
node: node3
invited: true
times:
  heartbeat: 200
  detection: 1000
  election-timeout: 1000
  election-gap: 100
  check-quorum: 1250
  lease: 2100
  lease-renew: 200
  teardown: 400
  quorum-loss-grace: 5000
  defend-interval: 2000
  fitness-interval: 2000
  clock-drift: 0.001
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
  - name: node2
    number: 2
    peer-id: 12D3KooWKrYX7kPDmmtgM7APz3KNUQ2e3EyXzWpqwbNWYiMw8nu4
    addresses:
      a: 127.77.201.2:17400
      b: 127.78.201.2:17400
  - name: node3
    number: 3
    peer-id: 12D3KooWRxwbFLoKaVAY1KRrxJR3rMeoSNyiABpP37Yj5q3JkwS2
    addresses:
      a: 127.77.201.3:17400
      b: 127.78.201.3:17400
notifications: [{ command: ["true"], least: critical }]
