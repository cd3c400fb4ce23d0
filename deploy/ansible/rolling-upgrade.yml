---
# Upgrades or downgrades a running cluster, one node at a time: -e naru_version=0.10.0

- name: Run the checks
  ansible.builtin.import_playbook: checks.yml

- name: Inspect the running release
  hosts: coordinators:brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Read which release is in use
      ansible.builtin.stat:
        path: /usr/local/naru
      register: upgrade_from

    - name: Check that there is a cluster to upgrade
      ansible.builtin.assert:
        that: upgrade_from.stat.exists
        fail_msg: "{{ inventory_hostname }} has no release of Naru yet. Install one with site.yml."
        quiet: true

    - name: Report the version change
      ansible.builtin.debug:
        msg: From {{ upgrade_from.stat.lnk_source }} to {{ naru_version }}

- name: Coordinators
  ansible.builtin.import_playbook: coordinator.yml

- name: Brokers
  ansible.builtin.import_playbook: broker.yml
