# docs/install/ansible.md explains each variable.
holdfast_hosts: "{{ groups['holdfast'] }}"
holdfast_node: "{{ inventory_hostname_short }}"
holdfast_detection: ""
holdfast_lease: ""
holdfast_groups_file: ""
holdfast_interrupt: false
holdfast_witness_secret: ""
# With null, the role leaves the setting as it is. With "", it removes the setting.
holdfast_witness: null
holdfast_metrics: null
holdfast_notifications: null
holdfast_watchdog: null
