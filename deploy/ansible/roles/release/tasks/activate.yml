---
- name: Point /usr/local/naru to the release
  ansible.builtin.file:
    src: "{{ release_directory }}"
    dest: /usr/local/naru
    state: link
    # A run with --check has not installed the release.
    force: "{{ ansible_check_mode }}"
  register: release_link
