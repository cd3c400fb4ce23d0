---
# Downloads an archive with the checksum file that has the name of the host. See part.ts.

- name: Download an archive
  hosts: all
  gather_facts: false
  vars:
    monitoring_archive: "{{ server }}/grafana.tar.gz"
    monitoring_checksums: "{{ server }}/{{ inventory_hostname }}"
    monitoring_download: "{{ inventory_dir }}/{{ inventory_hostname }}.tar.gz"
  tasks:
    - name: Download the archive
      ansible.builtin.import_tasks: ../../../deploy/ansible/roles/monitoring/tasks/download.yml
