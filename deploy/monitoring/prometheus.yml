# Prometheus for Naru. docs/operations/monitoring.md describes it.
# The playbook monitoring.yml recognizes its own installation by the first line of this file.
#
#   prometheus --config.file=deploy/monitoring/prometheus.yml --storage.tsdb.path=/tmp/prometheus
#
# The targets are listed in files, which Prometheus reloads when they change.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - rules/*.yml

scrape_configs:
  # Brokers and coordinators. targets/local.yml lists the nodes that `npm start` runs.
  - job_name: naru
    file_sd_configs:
      - files: [targets/*.yml]

  # CPU, memory and disk metrics of the hosts, from node_exporter. Optional.
  - job_name: node
    file_sd_configs:
      - files: [hosts/*.yml]
