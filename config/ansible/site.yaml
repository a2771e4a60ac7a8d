- name: Set up a Holdfast cluster
  hosts: holdfast
  become: true
  any_errors_fatal: true
  gather_facts: false
  roles: [holdfast]
