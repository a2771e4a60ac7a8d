# Two servers and a disk witness, as in docs/install/shared-disk.md.
holdfast:
  vars:
    ansible_user: root # or a user who may use sudo
    holdfast_cluster: shop
    holdfast_witness: disk:naa.600140500000001a5e00000000000004
  hosts:
    node1:
      holdfast_addresses: [lan-a=10.99.1.11:7400, lan-b=10.99.2.11:7400]
    node2:
      holdfast_addresses: [lan-a=10.99.1.12:7400, lan-b=10.99.2.12:7400]
