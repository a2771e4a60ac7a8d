# yaml-language-server: $schema=../holdfast.schema.json
#
# The floating address of the demo. It needs no root, and is of no use in production.
# Put in your own values, then run `holdfast apply -f emulated-address.yaml`.
groups:
  - name: demo
    resources:
      - type: emulated-address
        segment: /run/demo/segment.sock
        address: web
        target: { per-node: { node1: "127.0.0.1:8001", node2: "127.0.0.1:8002", node3: "127.0.0.1:8003" } }
