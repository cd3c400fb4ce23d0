---
# Checks the release before the host is changed. A release from a URL is downloaded to /var/tmp for the check.

- name: Check that the playbooks support the release
  ansible.builtin.assert:
    that: naru_version is version('0.9.0', '>=')
    fail_msg: >-
      These playbooks need release 0.9.0 or later, but naru_version is {{ naru_version }}. Use the playbooks in the
      archive of that release, or see docs/operations/upgrading.md.
    quiet: true

- name: Check whether the release is installed
  ansible.builtin.stat:
    path: "{{ release_directory }}"
  register: release_installed

- name: Check the release archive
  ansible.builtin.include_tasks: "{{ 'check-url.yml' if release_is_url | bool else 'check-file.yml' }}"
  when: not release_installed.stat.exists

- name: Check that the installed release matches the archive
  ansible.builtin.include_tasks: check-installed.yml
  when: release_installed.stat.exists and not release_is_url | bool

- name: Check Node on the host
  ansible.builtin.include_tasks: check-node.yml
  when: not node_included | bool
