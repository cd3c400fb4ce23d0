# Prometheus for Naru. docs/operations/monitoring.md describes it.
#
#   prometheus --config.file=deploy/monitoring/prometheus.yml --storage.tsdb.path=/tmp/prometheus
#
# The nodes come from files that Prometheus reads again whenever they change.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - rules/*.yml

scrape_configs:
  # Brokers and coordinators. targets/local.yml has those of `npm start`.
  - job_name: naru
    file_sd_configs:
      - files: [targets/*.yml]

  # Processor, memory and disks of the hosts, from node_exporter. Optional.
  - job_name: node
    file_sd_configs:
      - files: [hosts/*.yml]
