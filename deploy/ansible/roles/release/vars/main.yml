---
release_architecture: >-
  {{ {'x86_64': 'x64', 'aarch64': 'arm64'}[ansible_facts.architecture] | default(ansible_facts.architecture) }}
release_platform: "{{ 'linux-' ~ release_architecture if node_included | bool else 'linux' }}"
release_is_url: "{{ naru_release is match('https?://') }}"
release_directory: /usr/local/naru-{{ naru_version }}
release_sums: "{{ naru_release | dirname }}/SHA256SUMS"
