# Runs on one machine. A new cluster gets its witness in the same way as an existing one.
- name: Read the witness in use
  ansible.builtin.set_fact:
    holdfast_in_use: "{{ (holdfast_status.stdout | from_json).data.witness.address | default('') if holdfast_answers | bool else '' }}"

- name: Change the witness
  vars:
    holdfast_is_network: "{{ holdfast_witness != '' and not holdfast_witness.lower().startswith('disk:') }}"
    holdfast_endpoint: "{{ holdfast_witness.split('/')[0].rpartition(':') | list }}"
    holdfast_machine: "{{ groups['holdfast_witness'] | default([]) | first | default('') }}"
    # The cluster adds the key to the address of a network witness.
    holdfast_lacks_key: "{{ holdfast_is_network | bool and holdfast_witness == holdfast_in_use.split('/')[0] }}"
    # It keeps a disk's identity as Linux writes it. Every other spelling ends with the same digits.
    holdfast_is_spelling: >-
      {{ holdfast_in_use is match('disk:[a-z0-9]+[.]') and holdfast_witness is match('(?i)disk:[^/]')
         and (holdfast_witness | trim | lower | replace(':', '')).endswith(holdfast_in_use.partition('.')[2] | lower | replace(':', '')) }}
  when: not (holdfast_witness == holdfast_in_use or holdfast_lacks_key | bool or holdfast_is_spelling | bool)
  block:
    - name: Report the change of the witness
      ansible.builtin.debug:
        msg: Would change the witness from {{ holdfast_in_use or 'none' }} to {{ holdfast_witness or 'none' }}.
      changed_when: true
      when: ansible_check_mode

    - name: Wait until the witness listens
      ansible.builtin.wait_for:
        host: "{{ holdfast_endpoint[0].strip('[]') }}"
        port: "{{ holdfast_endpoint[2] }}"
        timeout: 60
      when: holdfast_is_network | bool and not ansible_check_mode

    - name: Read the witness's secret
      ansible.builtin.slurp:
        src: "{{ holdfast_secret_file }}"
      delegate_to: "{{ holdfast_machine or inventory_hostname }}"
      register: holdfast_read_secret
      no_log: true
      when: holdfast_is_network | bool and holdfast_witness_secret == '' and holdfast_machine != '' and not ansible_check_mode

    - name: Use the witness
      ansible.builtin.command:
        cmd: holdfast witness use {{ holdfast_witness | quote }}
        stdin: "{{ holdfast_witness_secret or holdfast_read_secret.content | default('') | b64decode }}"
      changed_when: true
      no_log: true
      when: holdfast_witness != '' and not ansible_check_mode

    - name: Remove the witness
      ansible.builtin.command: holdfast witness remove
      changed_when: true
      when: holdfast_witness == '' and not ansible_check_mode
  rescue:
    - name: Say why the witness was not changed
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr | default(ansible_failed_result.msg) }}"
