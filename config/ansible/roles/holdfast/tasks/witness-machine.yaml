# The tasks for the machine of a network witness. `main.yaml` has those for the nodes.
- name: Check the witness's package
  ansible.builtin.assert:
    that: holdfast_witness_package | default('') is search('[.](deb|rpm)$')
    fail_msg: Set holdfast_witness_package (the .deb or .rpm file of holdfast-witness).
    quiet: true

- name: Install the witness's package
  ansible.builtin.import_tasks: install.yaml
  vars:
    holdfast_source: "{{ holdfast_witness_package }}"
    holdfast_cache: /var/cache/holdfast-witness

- name: Start the witness
  ansible.builtin.systemd:
    name: holdfast-witness
    state: started
    enabled: true
  when: not holdfast_awaits_package | bool
