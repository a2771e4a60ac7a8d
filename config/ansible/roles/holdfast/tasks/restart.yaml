# Replaces the file of one node, and restarts its daemon. The groups keep running, provided that the other voters have a majority.
- name: Change one node
  any_errors_fatal: true
  block:
    - name: Wait until the cluster can do without this daemon
      vars:
        holdfast_now: "{{ (holdfast_before.stdout | from_json).data }}"
        holdfast_voters: "{{ holdfast_now.members | rejectattr('raft', 'in', ['learner', 'none']) | list }}"
        holdfast_witnesses: "{{ [holdfast_now.witness | default({'votes': false})] | selectattr('votes') | list }}"
        holdfast_staying: >-
          {{ holdfast_voters | rejectattr('self') | selectattr('state', 'eq', 'alive') | list
             + holdfast_witnesses | rejectattr('problem') | rejectattr('countedBy') | list }}
        holdfast_at_risk: >-
          {{ holdfast_now.groups | selectattr('owner') | selectattr('disarmed', 'undefined') | list
             + holdfast_now.volumes | default([]) | selectattr('served') | list }}
      ansible.builtin.command: holdfast status --current --json
      register: holdfast_before
      # A node that has just restarted still has an extended lease.
      until: >-
        holdfast_before.rc == 0 and (holdfast_at_risk | length == 0
        or (holdfast_staying | length * 2 > (holdfast_voters + holdfast_witnesses) | length
            and holdfast_at_risk | selectattr('extension', 'defined') | list | length == 0))
      retries: "{{ holdfast_tries }}"
      delay: 2
      changed_when: false
      ignore_errors: true
      no_log: true # The whole status would bury the message below.

    - name: Refuse a restart that would interrupt the groups
      ansible.builtin.fail:
        msg: >-
          The groups would not keep running while this daemon restarts, so its file is unchanged. The other voters need a majority.
          Repair what `holdfast status` shows, or run `holdfast cluster disarm` first.
      when: holdfast_before is failed

    - name: Keep the old file
      ansible.builtin.copy:
        src: "{{ holdfast_file }}"
        dest: "{{ holdfast_old_file }}"
        remote_src: true
        force: false
        mode: "0600"
      diff: false

    - name: Replace the node's file
      ansible.builtin.copy:
        content: "{{ holdfast_edit.text }}"
        dest: "{{ holdfast_file }}"
        follow: true
        mode: o=
      diff: false
      no_log: true

    # systemd answers when the new daemon has caught up with the cluster.
    - name: Restart the daemon
      ansible.builtin.systemd:
        name: holdfast
        state: restarted
      register: holdfast_restarted
      ignore_errors: true

    - name: Return to the old file
      ansible.builtin.copy:
        src: "{{ holdfast_old_file }}"
        dest: "{{ holdfast_file }}"
        remote_src: true
        follow: true
        mode: o=
      diff: false
      when: holdfast_restarted is failed

    - name: Restart the daemon with the old file
      ansible.builtin.systemd:
        name: holdfast
        state: restarted
      when: holdfast_restarted is failed

    - name: Delete the copy of the old file
      ansible.builtin.file:
        path: "{{ holdfast_old_file }}"
        state: absent

    - name: Stop before the next node
      ansible.builtin.fail:
        msg: The daemon did not start with the new settings, and runs with the old ones again. `journalctl -u holdfast` has the cause.
      when: holdfast_restarted is failed
