---
- name: Copy the dashboards
  ansible.builtin.copy:
    src: "{{ monitoring_files }}/grafana/"
    dest: "{{ monitoring_home }}/grafana/"
    mode: "0644"

- name: Create the directories for provisioning
  ansible.builtin.command:
    cmd: install -d /etc/grafana/provisioning/{{ item }}
    creates: /etc/grafana/provisioning/{{ item }}
  loop: [dashboards, datasources]

- name: Provision the dashboards and the data source
  ansible.builtin.copy:
    content: "{{ lookup('ansible.builtin.file', item.from) | replace('$NARU_MONITORING', monitoring_home) }}\n"
    dest: /etc/grafana/provisioning/{{ item.to }}
    mode: "0644"
  loop:
    - from: "{{ monitoring_files }}/provisioning/dashboards/naru.yml"
      to: dashboards/naru.yml
    - from: "{{ monitoring_files }}/provisioning/datasources/prometheus.yml"
      to: datasources/naru.yml
  loop_control:
    label: "{{ item.to }}"
  notify: Restart Grafana
