---
- name: Download the release and verify its checksum
  ansible.builtin.get_url:
    url: "{{ naru_release }}"
    dest: /var/tmp/{{ naru_release | basename }}
    checksum: "sha256:{{ naru_release_sha256 or release_sums }}"
    mode: "0644"
