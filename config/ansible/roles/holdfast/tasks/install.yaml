# Installs the file `holdfast_source`, and keeps a copy in `holdfast_cache`.
- name: Make a folder for the package
  ansible.builtin.file:
    path: "{{ holdfast_cache }}"
    state: directory
    mode: "0700"

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ holdfast_source }}"
    dest: "{{ holdfast_cache }}/"
    mode: "0644"
  register: holdfast_copied
  diff: false

- name: Report the installation
  ansible.builtin.debug:
    msg: Would install {{ holdfast_source | basename }}, unless that version is installed.
  changed_when: true
  when: ansible_check_mode and holdfast_copied is changed

# An upgrade restarts the daemon, so only one node installs at a time.
- name: Install the copy
  throttle: 1
  when: not (ansible_check_mode and holdfast_copied is changed)
  block:
    - name: Install the .deb
      ansible.builtin.apt:
        deb: "{{ holdfast_cache }}/{{ holdfast_source | basename }}"
      register: holdfast_deb
      when: holdfast_source.endswith('.deb')

    - name: Install the .rpm
      ansible.builtin.dnf:
        name: "{{ holdfast_cache }}/{{ holdfast_source | basename }}"
        disable_gpg_check: true # `npm run package` does not sign it.
      register: holdfast_rpm
      when: holdfast_source.endswith('.rpm')
