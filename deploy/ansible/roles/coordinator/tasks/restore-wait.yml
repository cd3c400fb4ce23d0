---
- name: Report how to follow the download
  ansible.builtin.debug:
    msg: >-
      For the progress of each broker, run this on {{ inventory_hostname }}:
      sudo /usr/local/naru/bin/naru backup progress --config /etc/naru/coordinator.properties

# A download can take longer than an idle SSH connection lasts. Status 124 means that the minute has passed.
- name: Wait until the brokers have downloaded their replicas
  ansible.builtin.command:
    cmd: timeout 60 {{ coordinator_backup_command }} progress --wait --config /etc/naru/coordinator.properties
    chdir: /
  register: coordinator_progress
  until: coordinator_progress.rc != 124
  retries: 10080
  delay: 1
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that the download is complete
  ansible.builtin.assert:
    that: coordinator_progress.rc == 0
    fail_msg: >-
      The restore is not complete. Correct the cause, and run restore.yml again, which continues the download.
      {{ coordinator_progress.stdout }} {{ coordinator_progress.stderr }}
    quiet: true

- name: Record that the restore has finished
  ansible.builtin.file:
    path: "{{ coordinator_restore_marker }}"
    state: absent
