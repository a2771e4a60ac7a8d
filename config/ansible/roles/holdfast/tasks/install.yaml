- name: Make a folder for the package
  ansible.builtin.file:
    path: /var/cache/holdfast
    state: directory
    mode: "0700"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ holdfast_package }}"
    dest: /var/cache/holdfast/
    mode: "0644"

# An upgrade restarts the daemon, so only one node installs at a time.
- name: Install the .deb
  ansible.builtin.apt:
    deb: /var/cache/holdfast/{{ holdfast_package | basename }}
  throttle: 1
  when: holdfast_package.endswith('.deb')

- name: Install the .rpm
  ansible.builtin.dnf:
    name: /var/cache/holdfast/{{ holdfast_package | basename }}
    disable_gpg_check: true # `npm run package` does not sign it.
  throttle: 1
  when: holdfast_package.endswith('.rpm')
