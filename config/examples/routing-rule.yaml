# yaml-language-server: $schema=../holdfast.schema.json
#
# Answers from the floating address leave by the clients' gateway. The node's own traffic keeps its default route.
# Put in your own values, then run `holdfast apply -f routing-rule.yaml`.
groups:
  - name: shop
    resources:
      - type: floating-ip
        address: 192.0.2.10/24
        device: eth1
      - name: neighbours
        type: route
        destination: 192.0.2.0/24
        device: eth1
        table: 100
      - name: gateway
        type: route
        destination: default
        device: eth1
        gateway: 192.0.2.1
        table: 100
      - type: routing-rule
        from: 192.0.2.10
        table: 100
