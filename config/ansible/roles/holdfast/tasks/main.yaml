- name: Check the variables
  ansible.builtin.import_tasks: variables.yaml

- name: Install the package
  ansible.builtin.import_tasks: install.yaml
  vars:
    holdfast_source: "{{ holdfast_package }}"
    holdfast_cache: /var/cache/holdfast

- name: Form the cluster
  ansible.builtin.import_tasks: cluster.yaml

# Two servers need their witness before a daemon restarts.
- name: Choose the witness
  ansible.builtin.include_tasks: witness.yaml
  when: holdfast_witness is not none and holdfast_speaks | bool

- name: Change the settings of the nodes
  ansible.builtin.include_tasks: settings.yaml
  when: holdfast_metrics is not none or holdfast_notifications is not none or holdfast_watchdog is not none

- name: Define the groups
  ansible.builtin.include_tasks: groups.yaml
  when: holdfast_groups_file | length > 0 and holdfast_speaks | bool
