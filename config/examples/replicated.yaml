# yaml-language-server: $schema=../holdfast.schema.json
#
# PostgreSQL on the local disks of two nodes, with a synchronous standby. Both nodes need PostgreSQL 15 or later.
# Run `holdfast apply -f replicated.yaml` and `holdfast mirror create orders`.
groups:
  - name: orders
    resources:
      - { type: replicated, directory: /srv/orders, nodes: [node1, node2] }
      - { type: floating-ip, address: 192.0.2.40/24 }
      - { type: postgresql, directory: /srv/orders/data }
