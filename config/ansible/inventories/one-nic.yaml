# Two cloud VMs with one NIC each, and a network witness, as in docs/install/routed-networks.md.
all:
  vars:
    ansible_user: root # or a user who may use sudo
holdfast_witness:
  hosts:
    witness:
holdfast:
  vars:
    holdfast_cluster: shop
    holdfast_witness: 10.0.3.10:7401
  hosts:
    node1:
      holdfast_addresses: [vpc=10.0.1.10]
    node2:
      holdfast_addresses: [vpc=10.0.2.10]
