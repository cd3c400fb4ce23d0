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

- name: Check that the file exists
  ansible.builtin.assert:
    that: release_file.stat.exists
    fail_msg: >-
      {{ naru_release }} does not exist. Build it with 'npm run release', or set naru_version, naru_releases (a
      directory or URL) or naru_release (the archive).
    quiet: true

- name: Determine the expected checksum
  ansible.builtin.set_fact:
    release_expected_sha256: >-
      {{ naru_release_sha256 or
         lookup('ansible.builtin.file', release_sums, errors='ignore') | default('', true)
         | regex_search('([0-9a-f]{64}) [ *]' ~ (naru_release | basename | regex_escape), '\1') | default([''], true)
         | first }}

- name: Check the checksum
  ansible.builtin.assert:
    that: release_file.stat.checksum == release_expected_sha256
    fail_msg: >-
      {{ naru_release }} has the SHA-256 {{ release_file.stat.checksum }}, but the expected checksum is {{
      release_expected_sha256 or 'unknown' }}. Copy the file again, or correct naru_release_sha256 or {{ release_sums
      }}.
    quiet: true
