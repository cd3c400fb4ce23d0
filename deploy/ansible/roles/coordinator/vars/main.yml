---
service_name: naru-coordinator.service
service_runtime_directory: coordinator
service_files:
  - /usr/local/naru
  - /etc/naru/coordinator.properties
  - /etc/systemd/system/naru-coordinator.service
  - /etc/systemd/system/naru-coordinator.service.d/ansible.conf

coordinator_data_dir: "{{ coordinator_settings['data.dir'] | default(coordinator_dir) | string }}"
# The input of the common role's check-settings.yml. The value of a key is that of the template unless it is overridden.
coordinator_protected_settings: >-
  {%- set rows = [] -%}
  {%- for key, value, keep, reason in [
    ['node.id', node_id, node_id ~ '$', 'its data belongs to that id'],
    ['cluster.id', cluster_name, cluster_name | string | regex_escape ~ '$', 'its data belongs to that cluster'],
    ['client.port', 2181, '2181$', 'the other nodes use that port'],
    ['peer.port', 2888, '2888$', 'the other nodes use that port'],
    ['listen.host', all_interfaces, loopback_hosts, 'the playbooks connect to 127.0.0.1'],
    ['metrics.host', http_host, loopback_hosts, 'the playbooks connect to 127.0.0.1'],
    ['metrics.port', coordinator_http_port, coordinator_http_port ~ '$', 'the playbooks use coordinator_http_port'],
  ] -%}
  {%- set _ = rows.append({'file': '/etc/naru/coordinator.properties', 'key': key, 'default': value, 'keep': keep,
    'value': coordinator_settings.get(key, value), 'reason': reason}) -%}
  {%- endfor -%}
  {{ rows }}

# The first coordinator has this file while restore.yml is unfinished.
coordinator_restore_marker: "{{ coordinator_data_dir }}/restore-unfinished"
coordinator_backup_command: runuser -u naru -- /usr/local/naru/bin/naru backup
