# yaml-language-server: $schema=../holdfast.schema.json
#
# A route that makes connections to a partner's network come from the floating address.
# Put in your own values, then run `holdfast apply -f route.yaml`.
groups:
  - name: partner
    resources:
      - type: floating-ip
        address: 192.0.2.10/24
      - type: route
        destination: 198.51.100.0/24
        device: eth0
        gateway: 192.0.2.1
        source: 192.0.2.10
