# The node's file may hold the address of a webhook, which is a secret. So each task that sees its text has `no_log`.
- name: Read the node's file
  ansible.builtin.slurp:
    src: "{{ holdfast_file }}"
  register: holdfast_read
  no_log: true
  when: holdfast_config.stat.exists or not ansible_check_mode

- name: Look for a restart that an earlier run has left undone
  ansible.builtin.stat:
    path: "{{ holdfast_old_file }}"
    get_checksum: false
    get_mime: false
    get_attributes: false
  register: holdfast_undone

- name: Work out the new file
  ansible.builtin.set_fact:
    holdfast_edit: "{{ lookup('ansible.builtin.template', 'edit.j2') | b64decode | from_json }}"
  no_log: true

# All nodes check their new file before the first one restarts.
- name: Check the new file
  ansible.builtin.shell:
    cmd: |
      draft=$(mktemp) || exit
      trap 'rm -f "$draft"' EXIT
      cat > "$draft" && holdfast config check "$draft"
    stdin: "{{ holdfast_edit.text }}"
  register: holdfast_checked
  changed_when: false
  failed_when: false
  check_mode: false
  no_log: true
  when: holdfast_edit.changes | length > 0 and holdfast_read is not skipped and not holdfast_awaits_package | bool

- name: Say what is wrong with the new file
  ansible.builtin.fail:
    msg: |-
      Holdfast refuses the node's file after the change of {{ holdfast_edit.changes | join(', ') }}:
      {{ (holdfast_checked.stdout ~ holdfast_checked.stderr) | regex_replace('://[^ ]+', '://...') }}
  when: holdfast_checked.rc | default(0) != 0

# `config check` opens no device, and a daemon does not start without its watchdog.
- name: Require the watchdog's device
  when: "'watchdog' in holdfast_edit.changes and holdfast_watchdog is mapping and not ansible_check_mode"
  vars:
    holdfast_device: "{{ holdfast_watchdog.device | default('/dev/watchdog') }}"
  block:
    - name: Look for the watchdog's device
      ansible.builtin.stat:
        path: "{{ holdfast_device }}"
        follow: true
      register: holdfast_found

    - name: Refuse a watchdog that is missing
      ansible.builtin.assert:
        that: holdfast_found.stat.ischr | default(false)
        fail_msg: "{{ holdfast_device }} is no device. Load the watchdog's driver first, and at each boot."
        quiet: true

- name: Report the new settings
  ansible.builtin.debug:
    msg: >-
      Would set {{ holdfast_edit.changes | join(', ') or 'nothing more' }} in {{ holdfast_file }}, and restart the daemon.
  changed_when: true
  when: ansible_check_mode and (holdfast_edit.changes | length > 0 or holdfast_undone.stat.exists)

# Each machine includes the tasks in its own turn. Unlike `throttle`, this also keeps a failure from reaching the next one.
- name: Restart one node at a time
  ansible.builtin.include_tasks: restart.yaml
  loop: "{{ ansible_play_batch }}"
  loop_control:
    loop_var: holdfast_turn
  when:
    - holdfast_turn == inventory_hostname and not ansible_check_mode
    - holdfast_edit.changes | length > 0 or holdfast_undone.stat.exists
