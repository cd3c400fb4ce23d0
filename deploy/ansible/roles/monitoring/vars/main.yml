---
# Whether this role installed the host's Prometheus, or the host has none yet.
monitoring_is_own: >-
  {{ monitoring_config.stdout is match('# Prometheus for Naru') if monitoring_config.rc == 0
     else monitoring_listener.stdout == '' }}
# The patterns of another Prometheus may match files in rules/ and targets/, so Naru's files get their own directory.
monitoring_home: "{{ monitoring_dir if monitoring_is_own | bool else monitoring_dir ~ '/naru' }}"
monitoring_has_alertmanager: "{{ monitoring_is_own | bool or alert_webhook_url != '' }}"
# Alertmanager's usual ports, 9093 and 9094, belong to brokers.
monitoring_alertmanager: 127.0.0.1:9193
monitoring_alerting: |
  alerting:
    alertmanagers:
      - static_configs:
          - targets: ["{{ monitoring_alertmanager }}"]
# Whether the operator has configured where Prometheus sends its alerts.
monitoring_has_other_alerting: >-
  {{ monitoring_config.stdout is search('(?m)^alerting:') and monitoring_alertmanager not in monitoring_config.stdout }}
# Whether the nodes name topics and groups only to a client that has the token.
monitoring_has_token: >-
  {{ naru_hosts | map('extract', hostvars) | map(attribute='monitoring_token.rc', default=1) | min == 0 }}
monitoring_needs_token: >-
  {{ monitoring_has_token | bool or groups.connect | default([]) | length > 0 and connect_has_password | bool }}
monitoring_authorization: "authorization: {credentials_file: {{ monitoring_home }}/naru.token}"

# The programs that program.yml installs. Each command is relative to the unpacked archive.
monitoring_programs:
  node_exporter:
    unit: prometheus-node-exporter
    command: node_exporter
    ready: 127.0.0.1:9100/metrics
  prometheus:
    unit: prometheus
    command: >-
      prometheus --config.file={{ monitoring_dir }}/prometheus.yml --storage.tsdb.path=/var/lib/prometheus
      --storage.tsdb.retention.time=15d --storage.tsdb.retention.size=15GB
      --web.listen-address={{ prometheus_host }}:9090
    ready: "{{ prometheus_host or '127.0.0.1' }}:9090/-/ready"
  alertmanager:
    unit: naru-alertmanager
    command: >-
      alertmanager --config.file=/etc/naru-alertmanager.yml --storage.path=/var/lib/naru-alertmanager
      --web.listen-address={{ monitoring_alertmanager }} --cluster.listen-address=
    settings: /etc/naru-alertmanager.yml
    ready: "{{ monitoring_alertmanager }}/-/ready"
  grafana:
    unit: grafana-server
    command: bin/grafana server --config=/etc/grafana/grafana.ini
    settings: /etc/grafana/grafana.ini
    ready: 127.0.0.1:3000/api/health

# Values derived from `monitoring_name`, which is a key of monitoring_programs.
monitoring_program: "{{ monitoring_programs[monitoring_name] }}"
monitoring_version: "{{ lookup('ansible.builtin.vars', monitoring_name ~ '_version') }}"
monitoring_release: /usr/local/lib/naru-monitoring/{{ monitoring_name }}-{{ monitoring_version }}
monitoring_source: >-
  {{ monitoring_mirror or ('https://dl.grafana.com/oss/release' if monitoring_name == 'grafana'
     else 'https://github.com/prometheus/' ~ monitoring_name ~ '/releases/download/v' ~ monitoring_version) }}
monitoring_archive: >-
  {{ monitoring_source }}/{{ monitoring_release | basename }}.linux-{{
  {'x86_64': 'amd64', 'aarch64': 'arm64'}[ansible_facts.architecture] | default(ansible_facts.architecture) }}.tar.gz
monitoring_download: /var/cache/{{ monitoring_archive | basename }}
monitoring_checksums: >-
  {{ monitoring_archive ~ '.sha256' if monitoring_name == 'grafana' and not monitoring_mirror
     else monitoring_source ~ '/sha256sums.txt' }}

# The ports of the hosts outside of --limit have not been read.
monitoring_knows_all_ports: >-
  {{ naru_hosts | map('extract', hostvars) | selectattr('monitoring_ports', 'undefined') | list == [] }}
