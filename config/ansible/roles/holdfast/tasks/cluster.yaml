- name: Look for the node's configuration
  ansible.builtin.stat:
    path: /etc/holdfast/holdfast.yaml
  register: holdfast_config

- name: Find the machines that are members already
  ansible.builtin.set_fact:
    holdfast_members: >-
      {{ holdfast_hosts | map('extract', hostvars) | selectattr('holdfast_config', 'defined')
         | selectattr('holdfast_config.stat.exists') | map(attribute='inventory_hostname') | list }}
    holdfast_options: >-
      --start --node {{ holdfast_node | quote }} --address {{ holdfast_addresses | map('quote') | join(' --address ') }}

- name: Refuse to begin a second cluster
  ansible.builtin.assert:
    that: holdfast_members | length > 0 or holdfast_hosts is subset(ansible_play_batch)
    fail_msg: A machine outside this run may have the cluster already. Include a member, or all machines.
    quiet: true

- name: Start the members
  ansible.builtin.systemd:
    name: holdfast
    state: started
    enabled: true
  when: holdfast_config.stat.exists

- name: Begin the cluster on the first machine
  ansible.builtin.command: >-
    holdfast init --cluster {{ holdfast_cluster | quote }} {{ holdfast_options }}
    {{ '--detection ' ~ holdfast_detection | quote if holdfast_detection else '' }}
    {{ '--lease ' ~ holdfast_lease | quote if holdfast_lease else '' }}
  changed_when: true
  when: holdfast_members | length == 0 and inventory_hostname == holdfast_hosts[0]

- name: Bring in the other machines
  vars:
    holdfast_inviter: "{{ (holdfast_members + holdfast_hosts) | first }}"
  when: not holdfast_config.stat.exists and inventory_hostname != holdfast_inviter
  throttle: 1
  block:
    - name: Invite the node
      ansible.builtin.command: holdfast invite --node {{ holdfast_node | quote }} --expires 10min
      delegate_to: "{{ holdfast_inviter }}"
      register: holdfast_invitation
      changed_when: true
      no_log: true

    - name: Join the cluster
      ansible.builtin.command:
        cmd: holdfast join {{ holdfast_options }}
        stdin: "{{ holdfast_invitation.stdout }}"
      changed_when: true
      no_log: true
  rescue:
    # `no_log` hides the token, but also the reason for a failure.
    - name: Say why the node did not join
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr | default(ansible_failed_result.msg) }}"

- name: Wait until the node reaches a majority
  ansible.builtin.command: holdfast members --current
  register: holdfast_majority
  until: holdfast_majority.rc == 0
  retries: 30
  delay: 2
  changed_when: false
  check_mode: false
