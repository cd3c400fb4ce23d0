---
# Runs the checks, and then provides the release, the certificates and the users in the cluster.

- name: Check the instance profile
  ansible.builtin.import_tasks: check-profile.yml

- name: Check the host
  ansible.builtin.import_role:
    name: common
    tasks_from: check-host
  vars: {data_dirs: [], format_disks: []}

- name: Check the release
  ansible.builtin.import_role:
    name: release
    tasks_from: check

- name: Determine the security stage
  ansible.builtin.import_role:
    name: security
    tasks_from: find

- name: Check that there is a cluster
  ansible.builtin.assert:
    that: security_found | int >= 0
    fail_msg: Connect and the schema registry need a cluster. Install it with site.yml.
    quiet: true

- name: Check that the services keep their state
  ansible.builtin.import_role:
    name: common
    tasks_from: check-settings
  vars:
    protected_settings: "{{ service_protected_settings }}"

- name: Look for the archive of plugins
  ansible.builtin.stat:
    path: "{{ connect_plugins }}"
    follow: true
  register: service_plugins
  when: connect_plugins != ''
  delegate_to: localhost
  become: false
  vars:
    ansible_become: false

- name: Check the archive of plugins
  ansible.builtin.assert:
    that: connect_plugins == '' or service_plugins.stat.checksum is defined
    fail_msg: connect_plugins must be a tar archive on this machine, but {{ connect_plugins }} is not a readable file.
    quiet: true

- name: Create the credentials of the services
  when: service_is_secured | bool
  block:
    - name: Create one certificate for each service
      ansible.builtin.include_role:
        name: security
        tasks_from: certificates
      vars:
        security_other_certificates: >-
          {%- set requests = [] -%}
          {%- for kind in service_kinds -%}
          {%- set names = [] -%}
          {%- for host in naru_services[kind].members -%}
          {%- set own = hostvars[host] -%}
          {%- set _ = names.extend([own.advertised_host | default(host)] + own.certificate_names | default([])) -%}
          {%- endfor -%}
          {%- set _ = requests.append(kind ~ '=' ~ names | unique | join(',')) -%}
          {%- endfor -%}
          {{ requests }}

    - name: Create the users in the cluster
      ansible.builtin.shell:
        cmd: >-
          runuser -u naru -- /usr/local/naru/bin/naru add-user --add-scram 'SCRAM-SHA-512=[name={{ service_kind }}]'
          --config /etc/naru/broker-{{ first_broker_ids[0] }}.properties &&
          /usr/local/naru/deploy/service-acls.sh {{ service_kind }} --command-config /etc/naru/tools.properties
          --bootstrap-server {{ hostvars[groups.brokers[0]].advertised_host | default(groups.brokers[0]) }}:9095
        stdin: "{{ service_password }}"
      loop: "{{ service_kinds }}"
      loop_control:
        loop_var: service_kind
      delegate_to: "{{ groups.brokers[0] }}"
      run_once: true
      register: service_users
      changed_when: "'Adding ACLs' in service_users.stdout | default('')"
      failed_when: false
      no_log: true
      when: not ansible_check_mode

    - name: Check that the users were created
      ansible.builtin.assert:
        that: service_users.results | map(attribute='rc', default=1) | select | list == []
        fail_msg: >-
          The users of the services were not created. Check that {{ groups.brokers[0] }} runs a broker of release
          {{ naru_version }}. {{ service_users.results | map(attribute='stderr', default='') | join(' ') }}
        quiet: true
      run_once: true
      when: not ansible_check_mode

- name: Install the release
  ansible.builtin.import_role:
    name: release
    tasks_from: install

- name: Configure needrestart
  ansible.builtin.import_role:
    name: common
    tasks_from: needrestart
