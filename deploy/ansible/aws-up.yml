---
# Creates what is missing of a cluster on AWS, and installs it: ansible-playbook -i aws_ec2.yml aws-up.yml
# It never deletes a resource.

- name: Create the resources on AWS
  ansible.builtin.import_playbook: aws-resources.yml
  vars:
    aws_checks_release: true

- name: Wait for the instances
  ansible.builtin.import_playbook: aws-wait.yml

- name: Install the cluster
  ansible.builtin.import_playbook: site.yml

- name: Install Connect and the schema registry
  ansible.builtin.import_playbook: connect.yml
  when: (groups.connect | default([]) + groups.schema_registry | default([])) | length > 0

- name: Set up monitoring
  ansible.builtin.import_playbook: monitoring.yml
  when: groups.monitoring | default([]) | length > 0

- name: Report how to reach the cluster
  hosts: bastion
  gather_facts: false
  become: false
  tasks:
    - name: Report how to reach the cluster
      ansible.builtin.debug:
        msg:
          - "Brokers: {{ groups.brokers | sort | join(', ') }}"
          - "SOCKS proxy for the console, tunnel to Grafana: {{ aws_bastion_ssh }} -N -D 1080 -L 3000:127.0.0.1:3000"
