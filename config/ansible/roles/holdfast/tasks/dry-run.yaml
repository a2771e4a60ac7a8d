# Check mode has not copied the groups, so `apply --dry-run` reads a temporary copy.
- name: Ask the cluster
  when: holdfast_answers | bool
  check_mode: false
  diff: false
  block:
    - name: Make a temporary file
      ansible.builtin.tempfile:
      register: holdfast_draft
      changed_when: false

    - name: Copy the groups there
      ansible.builtin.copy:
        src: "{{ holdfast_groups_file }}"
        dest: "{{ holdfast_draft.path }}"
        mode: "0600"
      changed_when: false

    - name: Run `holdfast apply --dry-run`
      ansible.builtin.command: holdfast apply --json --dry-run -f {{ holdfast_draft.path | quote }}
      register: holdfast_tried
      changed_when: false
      failed_when: false
      no_log: true
  always:
    - name: Delete the temporary file
      ansible.builtin.file:
        path: "{{ holdfast_draft.path }}"
        state: absent
      changed_when: false
      when: holdfast_draft.path is defined

# The file may name a node that has yet to join, or need the new package. Then a refusal means nothing.
- name: Say why the groups would be refused
  ansible.builtin.fail:
    msg: "{{ (holdfast_tried.stdout or holdfast_tried.stderr) | regex_replace(holdfast_stale_refusal, holdfast_its_first_line) }}"
  when:
    - holdfast_tried.rc | default(0) != 0
    - holdfast_answering | length == ansible_play_batch | length and not holdfast_awaits_package | bool

- name: Report that the groups cannot be compared yet
  ansible.builtin.debug:
    msg: Would apply {{ holdfast_groups_file | basename }}. The cluster can compare it only after the changes above.
  changed_when: true
  when: holdfast_tried.rc | default(1) != 0

- name: Report the changes of the groups
  vars:
    holdfast_changes: "{{ (holdfast_tried.stdout | from_json).data.changes }}"
  ansible.builtin.debug:
    msg: >-
      {% for change in holdfast_changes %}Would {{ change.what }} {{ change.subject }} {{ change.name }}{{
      ', which interrupts it and needs holdfast_interrupt' if change.interrupts else '' }}.{{ '' if loop.last else ' ' }}{% endfor %}
  changed_when: true
  when: holdfast_tried.rc | default(1) == 0 and holdfast_changes | length > 0
