---
# Installs node_exporter on the cluster's hosts, and Prometheus, Alertmanager and Grafana on the hosts in [monitoring].

- name: Read the groups of a Kafka inventory
  ansible.builtin.import_playbook: groups.yml

- name: Prepare the nodes for monitoring
  hosts: coordinators:brokers
  become: true
  gather_subset: ["!all"]
  any_errors_fatal: true
  tasks:
    - name: Check that there is a host for Prometheus
      ansible.builtin.assert:
        that: groups.monitoring | default([]) | length > 0
        fail_msg: The inventory has no host in [monitoring]. Add a host for Prometheus.
        quiet: true
      run_once: true

    - name: Prepare the hosts of the nodes
      ansible.builtin.import_role:
        name: monitoring
        tasks_from: node

- name: Set up the monitoring hosts
  hosts: monitoring
  become: true
  gather_subset: ["!all"]
  any_errors_fatal: true
  roles:
    - monitoring
