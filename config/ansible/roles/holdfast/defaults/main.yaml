# config/ansible/README.md explains each variable.
holdfast_hosts: "{{ groups['holdfast'] }}"
holdfast_node: "{{ inventory_hostname_short }}"
holdfast_profile: ""
holdfast_groups_file: ""
holdfast_interrupt: false
