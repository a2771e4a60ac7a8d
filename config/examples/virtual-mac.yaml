# yaml-language-server: $schema=../holdfast.schema.json
#
# A MAC address that moves with the IP address, for clients that ignore gratuitous ARP.
# Put in your own values, then run `holdfast apply -f virtual-mac.yaml`.
groups:
  - name: front
    resources:
      - name: mac
        type: virtual-mac
        parent: eth0
        mac: "02:00:5e:10:00:01" # optional
      - type: floating-ip
        address: 192.0.2.10/24
        on: mac
