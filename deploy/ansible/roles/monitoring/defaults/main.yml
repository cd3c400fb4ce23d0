---
# The bundled configuration, rules and dashboards.
monitoring_files: "{{ playbook_dir }}/../monitoring"
monitoring_dir: /etc/prometheus

# The URL to which Alertmanager posts the alerts.
alert_webhook_url: ""
# Bind address of Prometheus, which has no authentication. An empty value binds all interfaces.
prometheus_host: "{{ '127.0.0.1' if monitoring_has_token | bool else '' }}"
# Whether to install Grafana on a host that has none.
monitoring_installs_grafana: true
# Whether Prometheus and node_exporter come from the system's packages instead of release archives.
monitoring_uses_packages: "{{ ansible_facts.os_family == 'Debian' }}"
# The URL of a mirror, which has the archives and their checksums in sha256sums.txt.
monitoring_mirror: ""
prometheus_version: 3.5.0
alertmanager_version: 0.28.1
node_exporter_version: 1.9.1
grafana_version: 12.1.0
