---
# Checks the archive that the new hosts will need. There may be no host yet, so the version is taken from the text of
# the inventory, unless an expression computes it.

- name: Check the release archive
  ansible.builtin.include_role:
    name: release
    tasks_from: check-source
  when: aws_version_expression is match(".[0-9][0-9A-Za-z.+-]+.$")
  vars:
    naru_version: "{{ aws_version_expression[1:-1] }}"
    release_architecture: "{{ 'arm64' if aws_image_architecture == 'arm64' else 'x64' }}"
