- name: Copy the groups
  ansible.builtin.copy:
    src: "{{ holdfast_groups_file }}"
    dest: /etc/holdfast/groups.yaml
    mode: "0600"

- name: Apply the groups
  ansible.builtin.command: >-
    holdfast apply --json -f /etc/holdfast/groups.yaml --because Ansible {{ '--yes' if holdfast_interrupt | bool else '' }}
  register: holdfast_applied
  changed_when: holdfast_applied.rc == 0 and (holdfast_applied.stdout | from_json).data.changes | length > 0
