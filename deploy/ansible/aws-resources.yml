---
# The first step of aws-up.yml: creates the missing resources on AWS, and installs nothing.

- name: Create the resources on AWS
  hosts: localhost
  gather_facts: false
  become: false
  any_errors_fatal: true
  vars:
    ansible_become: false
  tasks:
    - name: Create the resources
      ansible.builtin.import_role:
        name: aws
      vars:
        aws_action: up

    - name: Read the new instances into the inventory
      ansible.builtin.meta: refresh_inventory

    - name: Check that the inventory has all instances
      ansible.builtin.assert:
        that: groups.naru_aws | default([]) | sort == aws_hosts | map(attribute='name') | sort
        fail_msg: The inventory does not list all instances. Fix the cause of any warning above, and repeat the run.
        quiet: true
