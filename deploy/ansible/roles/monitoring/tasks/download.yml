---
- name: Read {{ monitoring_checksums }}
  ansible.builtin.uri:
    url: "{{ monitoring_checksums }}"
    return_content: true
    timeout: 60
  register: monitoring_sums
  check_mode: false

# Grafana's file has a single checksum, which may be followed by a name that is not the name of the archive.
- name: Download {{ monitoring_archive }}
  ansible.builtin.get_url:
    url: "{{ monitoring_archive }}"
    checksum: sha256:{{ lines[0].split()[0] if lines | length == 1 else monitoring_checksums }}
    dest: "{{ monitoring_download }}"
    mode: "0600"
    timeout: 60
  vars:
    lines: "{{ monitoring_sums.content.strip().splitlines() }}"
