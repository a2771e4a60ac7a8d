- name: Check the required variables
  ansible.builtin.assert:
    that:
      - holdfast_cluster is defined
      - holdfast_package | default('') is search('[.](deb|rpm)$')
      - holdfast_addresses | default([]) | length > 0
      - holdfast_addresses is not string
    fail_msg: Set holdfast_cluster, holdfast_package (a .deb or .rpm file) and holdfast_addresses (a list).
    quiet: true

- name: Check the optional variables
  ansible.builtin.assert:
    that:
      - holdfast_witness is none or holdfast_witness is string
      - holdfast_metrics is none or holdfast_metrics is string
      - holdfast_watchdog is none or holdfast_watchdog is mapping or holdfast_watchdog == ''
      - holdfast_notifications is none or holdfast_notifications | list == holdfast_notifications or holdfast_notifications == ''
    fail_msg: >-
      holdfast_witness and holdfast_metrics are addresses, holdfast_watchdog is a map such as {device: /dev/watchdog},
      and holdfast_notifications is a list.
    quiet: true

# Ansible has rewritten such a value before the role sees it, so the role can only refuse it.
- name: Refuse arguments that Ansible has not read as text
  ansible.builtin.assert:
    that: >-
      (holdfast_notifications or []) | selectattr('command', 'defined') | map(attribute='command')
      | flatten(levels=1, skip_nulls=false) | reject('string') | list | length == 0
    fail_msg: >-
      Put each argument of a command in holdfast_notifications in quotes. Ansible reads 0027 as 23, and `no` as false.
    quiet: true
