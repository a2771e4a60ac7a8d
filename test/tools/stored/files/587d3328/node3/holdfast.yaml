# Written by `holdfast join`: this node came into a running cluster.
#
# What follows is only where it begins. Members and groups are in the log of the cluster, which it
# receives from the others; `holdfast members` and `holdfast groups` show them. Times, profile and
# interconnects must be the same on all nodes.

cluster: stored-587d3328
node: node3
invited: true
profile: safe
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
interconnects:
  - a
  - b
members:
  - name: node1
    number: 1
    peer-id: 12D3KooWLmCo1Fnz1MSGYu6gVi6iRYACaZmAcgNpBM17j5EASrxV
    addresses:
      a: 127.77.200.1:17400
      b: 127.78.200.1:17400
  - name: node2
    number: 2
    peer-id: 12D3KooWGKsSum9mqu7b7yAPn92PUw9NgHj2LXGcd8bFb9J1VjQz
    addresses:
      a: 127.77.200.2:17400
      b: 127.78.200.2:17400
  - name: node3
    number: 3
    peer-id: 12D3KooWSipDmFcWzi2YKzpvZLyVQnHcNxHwBgbhY3gTY1PYw7nb
    addresses:
      a: 127.77.200.3:17400
      b: 127.78.200.3:17400
notifications: [{ command: ["true"], least: critical }]
