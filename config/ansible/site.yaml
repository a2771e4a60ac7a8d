- name: Set up a network witness
  hosts: "{{ groups['holdfast_witness'] | default([]) or '!all' }}"
  become: true
  any_errors_fatal: true
  gather_facts: false
  tasks:
    - name: Set up the witness's machine
      ansible.builtin.import_role:
        name: holdfast
        tasks_from: witness-machine.yaml

- name: Set up a Holdfast cluster
  hosts: holdfast
  become: true
  any_errors_fatal: true
  gather_facts: false
  roles: [holdfast]
