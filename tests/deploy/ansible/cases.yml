---
# Runs the parts of the playbooks that change nothing, and prints one result for each host. See part.ts.

- name: Read the groups of a Kafka inventory
  ansible.builtin.import_playbook: ../../../deploy/ansible/groups.yml

- name: Print the identity of each node
  hosts: coordinators:brokers
  gather_facts: false
  tasks:
    - name: Print the identity
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }}: {{ group_names | first }} {{ node_id }} {{ cluster_name }} {{ naru_version }}"

- name: Check a disk on each host
  hosts: disks
  gather_facts: false
  tasks:
    - name: Check the disk
      ansible.builtin.import_role:
        name: common
        tasks_from: check-disk

    - name: Print the chosen device
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }}: uses {{ common_device.stdout | basename }}"

- name: Assign the data directories to the first broker of each host
  hosts: layouts
  gather_facts: false
  vars_files:
    - ../../../deploy/ansible/roles/broker/vars/main.yml
  tasks:
    - name: Print the directories
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }}: {{ broker_dirs | map('dirname') | join(',') }}"
      vars: {node_id: 1, broker_number: 1, data_dirs: [/a, /b, /c]}

- name: Check the ids of the user naru on each host
  hosts: accounts
  gather_facts: false
  tasks:
    - name: Check the ids
      ansible.builtin.import_role:
        name: common
        tasks_from: check-ids

    - name: Print the result
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }}: accepted"

- name: Check the release that is installed on each host
  hosts: upgrades
  gather_facts: false
  tasks:
    - name: Check the release
      ansible.builtin.import_role:
        name: common
        tasks_from: check-running
      vars:
        installed: >-
          {{ [[inventory_hostname, 'release', old], [inventory_hostname if runs | bool else 'other', 'runs', 'broker']] }}

    - name: Print the result
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }}: accepted"

- name: Compare the directories of the nodes on each host
  hosts: directories
  gather_facts: false
  tasks:
    - name: Check the directories
      ansible.builtin.import_role:
        name: common
        tasks_from: check-data

    - name: Print the result
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }}: accepted, lost: {{ common_data.lost | join(',') }}."

- name: Compare the protected settings of a secured broker on each host
  hosts: settings
  gather_facts: false
  vars_files:
    - ../../../deploy/ansible/roles/broker/vars/main.yml
  tasks:
    - name: Check the settings
      ansible.builtin.import_role:
        name: common
        tasks_from: check-settings
      vars:
        broker_number: 1
        broker_settings: {super.users: "{{ super_users }}"}
        replication_factor: 3
        security_stage: 4
        protected_settings: >-
          {{ broker_protected_settings | selectattr('key', 'eq', 'super.users')
             | map('combine', {'file': installed_file}) | list }}

    - name: Print the result
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }}: accepted"
