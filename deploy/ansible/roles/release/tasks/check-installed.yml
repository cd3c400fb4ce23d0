---
- name: Read the checksum of the file
  ansible.builtin.stat:
    path: "{{ naru_release }}"
    checksum_algorithm: sha256
  register: release_file
  delegate_to: localhost
  become: false
  vars:
    ansible_become: false

- name: Read the checksum of the installed release
  ansible.builtin.command: cat {{ release_directory }}/.sha256
  register: release_installed_sha256
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that the checksums match
  ansible.builtin.assert:
    that: >-
      not release_file.stat.exists or release_installed_sha256.stdout == ''
      or release_installed_sha256.stdout == release_file.stat.checksum
    fail_msg: >-
      {{ release_directory }} on {{ inventory_hostname }} was installed from an archive that differs from {{
      naru_release }}. Installed releases are never modified: give the changed release a new version, and set
      naru_version.
    quiet: true
