---
# Sets service_runs, service_is_new (started less than a minute ago, possibly in a restart loop) and service_is_stale
# (one of `service_files` changed after the start). The runtime directory exists only while the process runs.

- name: Check for files changed since the start of {{ service_name }}
  ansible.builtin.shell:
    cmd: |
      cd /run/naru/{{ service_runtime_directory }} || exit 0
      find . -maxdepth 0 -mmin -1 -printf 'new ' && echo runs
      find {{ service_files | join(' ') }} -maxdepth 0 -newer . 2>&1
  register: common_service
  changed_when: false
  check_mode: false
  failed_when: false

- name: Record the state of {{ service_name }}
  ansible.builtin.set_fact:
    service_runs: "{{ common_service.stdout != '' }}"
    service_is_new: "{{ common_service.stdout is match('new') }}"
    service_is_stale: "{{ common_service.stdout_lines | length > 1 }}"
