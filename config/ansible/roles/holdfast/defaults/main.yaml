# docs/ansible.md explains each variable.
holdfast_hosts: "{{ groups['holdfast'] }}"
holdfast_node: "{{ inventory_hostname_short }}"
holdfast_detection: ""
holdfast_lease: ""
holdfast_groups_file: ""
holdfast_interrupt: false
