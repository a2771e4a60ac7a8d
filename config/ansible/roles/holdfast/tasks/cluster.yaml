- name: Look for the node's configuration
  ansible.builtin.stat:
    path: "{{ holdfast_file }}"
    get_checksum: false
    get_mime: false
    get_attributes: false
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

- name: Refuse names that Ansible has not read as text
  ansible.builtin.assert:
    that:
      - holdfast_node is string
      - holdfast_cluster is string or holdfast_members | length > 0
    fail_msg: Put holdfast_cluster and holdfast_node in quotes. Ansible reads 0027 as 23, and `no` as false.
    quiet: true
  when: not holdfast_config.stat.exists

- name: Start the members
  ansible.builtin.systemd:
    name: holdfast
    state: started
    enabled: true
  when: holdfast_config.stat.exists and not holdfast_awaits_package | bool

# With `creates`, check mode reports a command as a change.
- name: Begin the cluster on the first machine
  ansible.builtin.command:
    cmd: >-
      holdfast init --cluster {{ holdfast_cluster | quote }} {{ holdfast_options }}
      {{ '--detection ' ~ holdfast_detection | quote if holdfast_detection else '' }}
      {{ '--lease ' ~ holdfast_lease | quote if holdfast_lease else '' }}
    creates: "{{ holdfast_file }}"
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
        stdin: "{{ holdfast_invitation.stdout | default('') }}"
        creates: "{{ holdfast_file }}"
      no_log: true
  rescue:
    # `no_log` hides the token, but also the reason for a failure.
    - name: Say why the node did not join
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr | default(ansible_failed_result.msg) | regex_replace('hf[0-9]+[.][A-Za-z0-9_-]+', 'TOKEN') }}"

# Check mode starts no daemon, so it asks only once, and accepts that there is no answer.
- name: Wait until the node reaches a majority
  ansible.builtin.command: holdfast status --current --json
  register: holdfast_status
  until: holdfast_status.rc == 0 or ansible_check_mode
  retries: "{{ holdfast_tries }}"
  delay: 2
  changed_when: false
  failed_when: holdfast_status.rc != 0 and not ansible_check_mode
  check_mode: false
  when: holdfast_config.stat.exists or not ansible_check_mode
