# Runs on one machine. The groups may hold passwords, so only their names are shown.
- name: Copy the groups
  ansible.builtin.copy:
    src: "{{ holdfast_groups_file }}"
    dest: "{{ holdfast_directory }}/groups.yaml"
    mode: "0600"
  diff: false

- name: Apply the groups
  when: not ansible_check_mode
  block:
    - name: Run `holdfast apply`
      ansible.builtin.command: >-
        holdfast apply --json -f {{ holdfast_directory | quote }}/groups.yaml --because Ansible {{ '--yes' if holdfast_interrupt | bool else '' }}
      register: holdfast_applied
      changed_when: holdfast_applied.rc == 0 and (holdfast_applied.stdout | from_json).data.changes | length > 0
      no_log: true
  rescue:
    - name: Say why the groups were not applied
      ansible.builtin.fail:
        msg: >-
          {{ (ansible_failed_result.stdout | default('') or ansible_failed_result.stderr | default('') or ansible_failed_result.msg)
          | regex_replace(holdfast_stale_refusal, holdfast_its_first_line) }}

- name: Compare the groups with the cluster
  ansible.builtin.include_tasks: dry-run.yaml
  when: ansible_check_mode
