---
# Waits until new instances on AWS can be used. aws-up.yml and restore.yml import this playbook.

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
