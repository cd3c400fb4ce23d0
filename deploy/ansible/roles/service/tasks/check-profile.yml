---
# Every process of an instance can use its profile, and a backup has all records and the credentials of all users.
- name: Check that connectors cannot read the backup
  ansible.builtin.assert:
    that: aws_backup_bucket | default('') == '' or shared | length == 0
    fail_msg: >-
      Connect must not run on {{ shared | sort | join(', ') }}, because its connectors could read and delete the backup
      with the instance profile of the brokers. Give it its own hosts; see "Backup" in docs/operations/aws.md.
    quiet: true
  run_once: true
  vars:
    shared: "{{ groups.connect | default([]) | intersect(groups.brokers | default([])) }}"
