---
# Checks the archive from the control machine, without a host.

- name: Check the file
  ansible.builtin.include_tasks: check-file.yml
  when: not release_is_url | bool

- name: Check the URL
  when: release_is_url | bool
  block:
    - name: Ask the server for the archive
      ansible.builtin.uri:
        url: "{{ naru_release }}"
        method: HEAD
        timeout: 10
      register: release_response
      failed_when: false

    # Other failures prove nothing, because the server may admit only the hosts.
    - name: Check that the server has the archive
      ansible.builtin.assert:
        that: release_response.status | default(-1) != 404
        fail_msg: The server has no {{ naru_release | basename }}. Correct naru_version or naru_releases.
        quiet: true
