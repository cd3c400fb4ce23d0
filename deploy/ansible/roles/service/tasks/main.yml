---
# Configures one instance of `service_kind`, restarts it if necessary, and waits until it is ready.

- name: Create the user {{ service_user }}
  ansible.builtin.user:
    name: "{{ service_user }}"
    system: true
    home: /var/lib/{{ service_user }}
    create_home: false
    shell: /usr/sbin/nologin

- name: Create the directories
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    mode: "0755"
  loop: >-
    {{ [service_dir, '/etc/systemd/system/' ~ service_name ~ '.d']
       + ([service_plugins_dir] if service_has_plugins | bool else []) }}

# Each archive has its own directory, so the files of a running worker never change.
- name: Unpack the plugins
  ansible.builtin.unarchive:
    src: "{{ connect_plugins }}"
    dest: "{{ service_plugins_dir }}"
    owner: root
    group: root
    mode: u=rwX,go=rX
  when: service_has_plugins | bool and not ansible_check_mode

- name: Copy the certificates
  ansible.builtin.copy:
    content: "{{ contents[item] }}\n"
    dest: "{{ service_dir }}/{{ item }}"
    group: "{{ service_user }}"
    mode: "0640"
  loop: [ca.pem, service.pem]
  when: service_is_secured | bool and (not ansible_check_mode or security_certificates is not changed)
  diff: false
  vars:
    contents:
      ca.pem: "{{ lookup('ansible.builtin.file', security_dir ~ '/ca.pem') }}"
      service.pem: "{{ lookup('ansible.builtin.file', security_dir ~ '/' ~ service_kind ~ '.pem') }}"

- name: Copy the user of the REST API and the token for the metrics
  ansible.builtin.copy:
    content: "{{ contents[item] }}\n"
    dest: "{{ service_dir }}/{{ item }}"
    group: "{{ service_user }}"
    mode: "0640"
  loop: [users.properties, metrics.token]
  when: service_has_password | bool and not (ansible_check_mode and security_certificates | default({}) is changed)
  diff: false
  register: service_credentials
  vars:
    contents:
      users.properties: admin={{ service_rest_password }}
      metrics.token: "{{ metrics_token }}"

- name: Report the new credentials of a plaintext service # noqa: no-handler
  ansible.builtin.debug:
    msg: >-
      The REST API needs the user admin, with the password in {{ security_dir }}/{{ service_kind }}-rest-password.
      If you use monitoring.yml, run it again, so that Prometheus receives the metrics of connectors.
  when: service_credentials is changed and not service_is_secured | bool

- name: Write the settings
  ansible.builtin.template:
    src: "{{ item }}.properties.j2"
    dest: "{{ service_dir }}/{{ item }}.properties"
    group: "{{ service_user }}"
    mode: "0640"
  loop: [service, secrets]
  diff: false
  register: service_properties

- name: Copy the unit
  ansible.builtin.copy:
    src: "{{ playbook_dir }}/../systemd/naru-service@.service"
    dest: /etc/systemd/system/naru-service@.service
    mode: "0644"
  register: service_unit

- name: Write the systemd drop-in
  ansible.builtin.template:
    src: service.conf.j2
    dest: /etc/systemd/system/{{ service_name }}.d/ansible.conf
    mode: "0644"
  register: service_unit_part

- name: Check whether the running process is up to date
  ansible.builtin.import_role:
    name: common
    tasks_from: service-state

- name: Report that the service would start or restart
  ansible.builtin.debug:
    msg: "{{ service_name }} on {{ inventory_hostname }} would {{ 'restart' if service_runs | bool else 'start' }}."
  when:
    - ansible_check_mode | bool
    - >-
      not service_runs | bool or service_is_stale | bool or restart_all | bool
      or service_properties is changed or service_unit is changed or service_unit_part is changed

- name: Start {{ service_name }}
  ansible.builtin.systemd:
    name: "{{ service_name }}"
    state: "{{ 'restarted' if service_is_stale | bool or restart_all | bool else 'started' }}"
    enabled: true
    daemon_reload: true
  when: not ansible_check_mode

- name: Wait for the service
  when: not ansible_check_mode
  block:
    - name: Wait until the service is ready
      ansible.builtin.uri:
        url: http://127.0.0.1:{{ service_info.http_port }}/{{ service_info.health }}
        use_proxy: false
      register: service_health
      until: service_health.status == 200
      retries: "{{ start_seconds | int // 2 }}"
      delay: 2
  rescue:
    - name: Read the log of the service
      ansible.builtin.command: journalctl --unit {{ service_name }} --lines 10 --output cat
      register: service_log
      changed_when: false
      check_mode: false

    - name: Stop before the next host is changed
      ansible.builtin.fail:
        msg: "{{ service_name }} on {{ inventory_hostname }} is not ready. Its log ends with: {{ service_log.stdout }}"
