---
# Lists the resources that aws-up.yml has created, asks for confirmation, and deletes them with all data:
# ansible-playbook -i aws_ec2.yml aws-down.yml. With -e aws_only_node=4, it deletes only that host.
# The bucket with the backup is never deleted.

- name: Delete the resources on AWS
  hosts: localhost
  gather_facts: false
  become: false
  vars:
    ansible_become: false
  roles:
    - role: aws
      aws_action: down
