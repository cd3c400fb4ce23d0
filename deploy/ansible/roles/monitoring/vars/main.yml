---
# Whether this role installed the host's Prometheus, or the host has none yet.
monitoring_is_own: >-
  {{ monitoring_config.stdout is match('# Prometheus for Naru') if monitoring_config.rc == 0
     else monitoring_listener.stdout == '' }}
# The patterns of another Prometheus may match files in rules/ and targets/, so Naru's files get their own directory.
monitoring_home: "{{ monitoring_dir if monitoring_is_own | bool else monitoring_dir ~ '/naru' }}"
