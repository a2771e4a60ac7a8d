# Two servers and a network witness, as in docs/install/mirror.md and docs/install/replicated.md.
all:
  vars:
    ansible_user: root # or a user who may use sudo
holdfast_witness:
  hosts:
    witness:
holdfast:
  vars:
    holdfast_cluster: shop
    holdfast_witness: 10.99.3.13:7401
  hosts:
    node1:
      holdfast_addresses: [lan-a=10.99.1.11:7400, lan-b=10.99.2.11:7400]
    node2:
      holdfast_addresses: [lan-a=10.99.1.12:7400, lan-b=10.99.2.12:7400]
