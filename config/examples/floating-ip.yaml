# yaml-language-server: $schema=../holdfast.schema.json
#
# An IP address that moves with its group.
# Put in your own values, then run `holdfast apply -f floating-ip.yaml`.
groups:
  - name: front
    resources:
      - type: floating-ip
        address: 192.0.2.10/24
        device: { per-node: { node1: eth0, node2: eth0, node3: enp3s0 } } # or one name for all
        gateway: 192.0.2.1 # a node takes the group only if this neighbour answers
