---
# Installs and starts the program `monitoring_name` from its release archive, which runs on every distribution.

- name: Look for the release of {{ monitoring_name }}
  ansible.builtin.stat:
    path: "{{ monitoring_release }}"
  register: monitoring_unpacked

- name: Install the release of {{ monitoring_name }}
  when: not monitoring_unpacked.stat.exists
  block:
    - name: Download the release of {{ monitoring_name }}
      ansible.builtin.include_tasks: download.yml

    # The final rename prevents an interrupted run from leaving an incomplete release.
    - name: Unpack {{ monitoring_name }}
      ansible.builtin.shell:
        cmd: |
          set -e
          install -d {{ monitoring_release }}.partial
          tar --no-same-owner --strip-components 1 -C {{ monitoring_release }}.partial -xzf "$archive"
          rm "$archive"
          mv {{ monitoring_release }}.partial {{ monitoring_release }}
      environment:
        archive: "{{ monitoring_download }}"
      changed_when: true

- name: Create the user {{ monitoring_name }}
  ansible.builtin.user:
    name: "{{ monitoring_name }}"
    system: true
    create_home: false
    shell: /usr/sbin/nologin

- name: Write the settings of {{ monitoring_name }}
  ansible.builtin.template:
    src: "{{ monitoring_program.settings | basename }}.j2"
    dest: "{{ monitoring_program.settings }}"
    group: "{{ monitoring_name }}"
    mode: "0640"
    validate: "{{ monitoring_release ~ '/amtool check-config %s' if monitoring_name == 'alertmanager' else omit }}"
  diff: false
  when: monitoring_program.settings is defined

- name: Write the unit of {{ monitoring_name }}
  ansible.builtin.template:
    src: program.service.j2
    dest: /etc/systemd/system/{{ monitoring_program.unit }}.service
    mode: "0644"

- name: Check for changes since the start of {{ monitoring_name }}
  ansible.builtin.include_role:
    name: common
    tasks_from: service-state
  vars:
    service_name: "{{ monitoring_name }}"
    service_runtime_directory: "{{ monitoring_name }}"
    service_files:
      - /etc/systemd/system/{{ monitoring_program.unit }}.service
      - "{{ monitoring_program.settings | default('') }}"

- name: Start {{ monitoring_name }}
  ansible.builtin.systemd:
    name: "{{ monitoring_program.unit }}.service"
    state: "{{ 'restarted' if service_is_stale | bool else 'started' }}"
    enabled: true
    daemon_reload: true

- name: Wait for a response; if there is none, see journalctl -u {{ monitoring_program.unit }}
  ansible.builtin.uri:
    url: http://{{ monitoring_program.ready }}
    use_proxy: false
  register: monitoring_response
  until: monitoring_response.status == 200
  retries: "{{ start_seconds | int // 2 }}"
  delay: 2
  when: not ansible_check_mode
