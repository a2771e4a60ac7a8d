# yaml-language-server: $schema=../holdfast.schema.json
#
# A container behind a floating address. `holdfast recipe container` adds a shared disk.
# Put in your own values, then run `holdfast apply -f container.yaml`.
groups:
  - name: shop
    resources:
      - type: floating-ip
        address: 192.0.2.10/24
      - type: container
        engine: podman # or docker, or containerd
        image: registry.example/shop:1.4
        volumes: ["/etc/shop:/config:ro"]
        options: [--read-only, --memory=1g] # A write to the container's own layer would be lost.
        disposable: [/tmp] # It is writable, and its files may be lost.
        readiness: { http: "http://192.0.2.10:8080/" }
