---
# Installs the schema registry on the hosts in [schema_registry] and Connect workers on the hosts in [connect], beside a
# running cluster. Instances whose release, settings or plugins have changed are restarted one at a time.

- name: Read the groups of a Kafka inventory
  ansible.builtin.import_playbook: groups.yml

# The pattern includes the control machine, because the play would have no hosts if the groups were missing.
- name: Check the inventory
  hosts: schema_registry:connect:localhost
  gather_facts: false
  become: false
  tasks:
    - name: Check that there are hosts for the services
      ansible.builtin.assert:
        that: (groups.connect | default([]) + groups.schema_registry | default([])) | length > 0
        fail_msg: The inventory needs a host in [connect] or in [schema_registry].
        quiet: true
      run_once: true

    - name: Check the inventory of the cluster
      ansible.builtin.import_role:
        name: common
        tasks_from: check-inventory
      run_once: true

- name: Prepare the hosts and the cluster
  hosts: schema_registry:connect
  become: true
  any_errors_fatal: true
  gather_subset: ["!all"]
  tasks:
    - name: Prepare the hosts and the cluster
      ansible.builtin.import_role:
        name: service
        tasks_from: prepare

- name: Run the schema registry
  hosts: schema_registry
  gather_facts: false
  become: true
  serial: 1
  roles:
    - role: service
      service_kind: schema-registry

- name: Run Connect workers
  hosts: connect
  gather_facts: false
  become: true
  serial: 1
  roles:
    - role: service
      service_kind: connect

- name: Check that the console knows the services
  hosts: brokers[0]
  gather_facts: false
  become: true
  tasks:
    - name: Read the addresses that the console uses
      ansible.builtin.shell:
        cmd: sed -n '/^console[.].*[.]url=/p' /etc/naru/broker-*.properties
      register: console_urls
      changed_when: false
      check_mode: false

    - name: Report the remaining step
      ansible.builtin.debug:
        msg: Run site.yml to connect the console to [{{ item }}]. It restarts the brokers one at a time.
      loop: [connect, schema_registry]
      when: groups[item] | default([]) | length > 0 and item | replace('_', '.') ~ '.url=' not in console_urls.stdout
