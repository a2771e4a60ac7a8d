# What the tasks derive from the variables and from their own results. None of these is meant to be set.
holdfast_directory: /etc/holdfast
holdfast_file: "{{ holdfast_directory }}/holdfast.yaml"
# Exists from the change of the node's file until the daemon runs with it, so that the next run finishes an interrupted one.
holdfast_old_file: "{{ holdfast_file }}.before-ansible"
holdfast_secret_file: /var/lib/holdfast-witness/secret
# How often a wait for the cluster is repeated, at intervals of two seconds.
holdfast_tries: 30

# The commands that concern the whole cluster run on one machine. In check mode, not every machine has a daemon yet.
holdfast_answering: >-
  {{ ansible_play_batch | map('extract', hostvars) | selectattr('holdfast_status.rc', 'defined')
     | selectattr('holdfast_status.rc', 'eq', 0) | map(attribute='inventory_hostname') | list }}
holdfast_speaks: "{{ inventory_hostname == (holdfast_answering + ansible_play_batch) | first }}"
holdfast_answers: "{{ inventory_hostname in holdfast_answering }}"

# In check mode, the installed program may be missing, or too old for what the inventory asks.
holdfast_awaits_package: "{{ ansible_check_mode and (holdfast_copied is changed or holdfast_deb is changed or holdfast_rpm is changed) }}"

# The refusal of a stale revision shows the changed values after its first line. They may be passwords.
holdfast_stale_refusal: '(REVISION_MISMATCH.*?"detail":"[^"\\]*)(?:[^"\\]|\\.)*'
holdfast_its_first_line: '\1'
