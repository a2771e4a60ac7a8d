# yaml-language-server: $schema=../holdfast.schema.json
#
# A shared disk that only the owner can write to. Test it first with `holdfast disk verify`.
# Put in your own values, then run `holdfast apply -f disk.yaml`.
groups:
  - name: raw
    resources:
      - name: disk
        type: disk
        identity: naa.600140500000000000000000000000a1 # from `holdfast disk list`
      - name: second-disk
        type: disk
        identity: "t10.ACME    Array 7         0042" # keep every space
