---
- name: Write the credentials for the backup
  ansible.builtin.copy:
    content: |
      {% for name, value in backup_environment | dictsort %}
      {{ name }}={{ value | string | quote }}
      {% endfor %}
    dest: /etc/naru/backup.env
    mode: "0600"
  diff: false
  register: common_backup_environment
  when: backup_environment | length > 0
