---
# Values derived from `broker_number`, the broker's position on its host, starting at 1.
broker_id: "{{ node_id | int + 100 * (broker_number | int - 1) }}"
broker_client_port: "{{ 9092 + 10 * (broker_number | int - 1) }}"
broker_internal_port: "{{ 9093 + 10 * (broker_number | int - 1) }}"
broker_secure_client_port: "{{ 9094 + 10 * (broker_number | int - 1) }}"
broker_secure_internal_port: "{{ 9095 + 10 * (broker_number | int - 1) }}"
broker_http_port: "{{ 9404 + 10 * (broker_number | int - 1) }}"
# The data_dirs are assigned to the brokers in turn. A broker also keeps the directories that it already has, in their
# order, so that a change of data_dirs or brokers_per_host hides no replica. Releases before 0.3.0 support only one.
broker_dirs: >-
  {%- set index = broker_number | int - 1 -%}
  {%- set all = data_dirs | map('regex_replace', '$', '/broker-' ~ broker_id) | list -%}
  {%- set assigned = all[index::brokers_per_host | int] or [all[index % all | length]] -%}
  {%- set dirs = (broker_known_dirs | select('in', all) | list + assigned) | unique | list -%}
  {{ dirs if naru_version is version('0.3.0', '>=') else dirs[:1] }}
# The log and the token of a broker with several disks must not depend on one of them.
broker_node_dir: "{{ broker_dirs[0] if broker_dirs | length == 1 else '/var/lib/naru/broker-' ~ broker_id }}"
# The console is served on the HTTP port, and requires authentication in a secured cluster.
broker_has_console: "{{ security_stage | int == 4 and naru_version is version('0.3.0', '>=') }}"
# Without the token, a secured broker does not say why it is not ready or not safe to stop.
broker_headers: "{{ {'Authorization': 'Bearer ' ~ metrics_token} if uses_metrics_token | bool else {} }}"
# Replicas are spread over zones and, within a zone, over hosts.
broker_rack: >-
  {{ zone ~ '/' ~ inventory_hostname if zone is defined and brokers_per_host | int > 1
     else zone | default(inventory_hostname) }}
broker_stop_seconds: "{{ (broker_settings['controlled.shutdown.timeout.ms'] | default(15000) | int) // 1000 + 105 }}"
# Connection options for tools that run on the host.
broker_tool_options: >-
  --bootstrap-server {{ advertised_host ~ ':' ~ broker_client_port if security_stage | int < 4
    else advertised_host ~ ':' ~ broker_secure_internal_port ~ ' --command-config /etc/naru/tools.properties' }}
# Patterns for the output of kafka-topics.sh --describe.
broker_has_replica: 'Replicas: (\d+,)*{{ broker_id }}(,|\s|$)'
broker_in_isr: 'Isr: (\d+,)*{{ broker_id }}(,|\s|$)'

service_name: naru-broker@{{ broker_id }}.service
service_runtime_directory: broker-{{ broker_id }}
service_files:
  - /usr/local/naru
  - /etc/naru/broker-{{ broker_id }}.properties
  - /etc/systemd/system/naru-broker@.service
  - /etc/systemd/system/naru-broker@{{ broker_id }}.service.d/ansible.conf
  - "{{ '/etc/naru/backup.env' if backup_environment else '' }}"

spread_dir: /var/cache/naru/moves
spread_brokers: "{{ groups.brokers | map('extract', hostvars, 'broker_ids') | flatten | sort }}"

apply_program: /usr/local/naru/bin/naru
apply_path: "{{ [ansible_inventory_sources | first | dirname, apply_file | expanduser] | path_join }}"
apply_client_file: "{{ security_dir }}/client.properties"
# A run with --check has not started, upgraded or secured the brokers.
apply_is_early: "{{ ansible_check_mode and ('brokers_to_start' in groups or 'brokers_to_restart' in groups) }}"
