---
# Checks the archive that the new hosts will need. There may be no host yet, so the version is taken from the text of
# the inventory, unless an expression computes it.

- name: Look for hosts and groups that choose their own release, which this play cannot see
  ansible.builtin.command:
    argv: "{{ ['grep', '-rqsE', '--exclude=all.yml', '^ *naru_release'] + ansible_inventory_sources | list + folders }}"
  register: aws_own_releases
  changed_when: false
  check_mode: false
  failed_when: false
  vars:
    roots: "{{ [playbook_dir] + ansible_inventory_sources | map('dirname') | list }}"
    folders: "{{ roots | product(['/group_vars', '/host_vars']) | map('join') | list }}"

- name: Check the release archive
  ansible.builtin.include_role:
    name: release
    tasks_from: check-source
  when: aws_own_releases.rc != 0 and aws_version_expression is match(".[0-9][0-9A-Za-z.+-]+.$")
  vars:
    naru_version: "{{ aws_version_expression[1:-1] }}"
    release_architecture: "{{ 'arm64' if aws_image_architecture == 'arm64' else 'x64' }}"
