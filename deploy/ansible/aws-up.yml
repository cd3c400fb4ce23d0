---
# Creates what is missing of a cluster on AWS, and installs it: ansible-playbook -i aws_ec2.yml aws-up.yml
# It never deletes a resource.

- name: Create the resources on AWS
  ansible.builtin.import_playbook: aws-resources.yml
  vars:
    aws_checks_release: true

- name: Wait for the instances
  hosts: naru_aws
  gather_facts: false
  become: false
  any_errors_fatal: true
  tasks:
    - name: Wait for SSH, which requires that aws_ssh_cidrs includes this machine
      ansible.builtin.wait_for_connection:
        connect_timeout: 30

    - name: Wait for the first boot to finish
      ansible.builtin.wait_for:
        path: /var/lib/cloud/instance/boot-finished

    - name: Wait for the data volumes
      ansible.builtin.wait_for:
        path: "{{ item }}"
      loop: "{{ format_disks | map(attribute='device') | list if 'brokers' in group_names else [] }}"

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
          - "SOCKS proxy for the console and Grafana: {{ aws_bastion_ssh }} -N -D 1080"
