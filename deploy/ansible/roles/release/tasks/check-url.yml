---
- name: Download the release and verify its checksum
  ansible.builtin.get_url:
    url: "{{ naru_release }}"
    dest: /var/tmp/{{ naru_release | basename }}
    # With --check, the module only asks whether a file exists, and would find the list of checksums empty.
    checksum: "{{ omit if ansible_check_mode else 'sha256:' ~ (naru_release_sha256 or release_sums) }}"
    mode: "0644"
