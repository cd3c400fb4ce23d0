---
# The bundled configuration, rules and dashboards.
monitoring_files: "{{ playbook_dir }}/../monitoring"
monitoring_dir: /etc/prometheus
# Hosts with node_exporter.
monitoring_exporters: "{{ naru_hosts | select('in', groups.with_node_exporter | default([])) }}"
