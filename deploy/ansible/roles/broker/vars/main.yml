---
# Values derived from `broker_number`, the broker's position on its host, starting at 1.
broker_id: "{{ node_id | int + 100 * (broker_number | int - 1) }}"
broker_client_port: "{{ 9092 + 10 * (broker_number | int - 1) }}"
broker_internal_port: "{{ 9093 + 10 * (broker_number | int - 1) }}"
broker_secure_client_port: "{{ 9094 + 10 * (broker_number | int - 1) }}"
broker_secure_internal_port: "{{ 9095 + 10 * (broker_number | int - 1) }}"
broker_http_port: "{{ 9404 + 10 * (broker_number | int - 1) }}"
# The data_dirs are assigned to the brokers in turn. A broker also keeps the directories that it already has, in their
# order, so that a change of data_dirs or brokers_per_host hides no replica.
broker_dirs: >-
  {%- set index = broker_number | int - 1 -%}
  {%- set all = data_dirs | map('regex_replace', '$', '/broker-' ~ broker_id) | list -%}
  {%- set assigned = all[index::brokers_per_host | int] or [all[index % all | length]] -%}
  {{ (broker_known_dirs | select('in', all) | list + assigned) | unique | list }}
# The directories that the broker really uses, because broker_settings can override them.
broker_log_dirs: >-
  {{ (broker_settings['log.dirs'] | string).split(',') | map('trim') | select | list
     if 'log.dirs' in broker_settings else broker_dirs }}
# The log and the token of a broker with several disks must not depend on one of them.
broker_node_dir: "{{ broker_dirs[0] if broker_dirs | length == 1 else '/var/lib/naru/broker-' ~ broker_id }}"
# The console is served on the HTTP port, and requires authentication in a secured cluster.
broker_has_console: "{{ security_stage | int == 4 }}"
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

# The input of the common role's check-settings.yml. Only overrides and variables can change these settings for the
# worse, so the value of a key that is not overridden need only match its pattern.
broker_protected_settings: >-
  {%- set rows = [] -%}
  {%- set stage = security_stage | int -%}
  {%- set ports = [broker_client_port] if stage < 4 else [broker_secure_client_port, broker_secure_internal_port] -%}
  {%- set listeners = ports | map('string') | map('regex_replace', '^', ':') | join(',') -%}
  {%- set has_ports = ports | map('string') | map('regex_replace', '^', '(?=.*:') | join(')') ~ ')' -%}
  {%- set counts = groups.brokers | map('extract', hostvars) | map(attribute='broker_ids', default=[1, 2, 3, 4]) -%}
  {%- set factors = '(' ~ range(1, counts | flatten | length + 1) | join('|') ~ ')$' -%}
  {%- for key, value, keep, reason in [
    ['broker.id', broker_id, broker_id ~ '$', 'its data belongs to that id'],
    ['node.id', broker_id, broker_id ~ '$', 'its data belongs to that id'],
    ['metrics.host', http_host, loopback_hosts, 'the playbooks connect to 127.0.0.1'],
    ['metrics.port', broker_http_port, broker_http_port ~ '$', 'the playbooks use that port'],
    ['listeners', listeners, has_ports, 'admin and the playbooks use ' ~ listeners],
    ['advertised.listeners', listeners, has_ports, 'admin and the playbooks use ' ~ listeners],
    ['default.replication.factor', replication_factor, factors, 'no topic could be created with that many replicas'],
  ] + ([
    ['sasl.enabled.mechanisms', 'SCRAM-SHA-512', '.*SCRAM-SHA-512', 'admin signs in with SCRAM-SHA-512'],
    ['listener.name.clients.sasl.enabled.mechanisms', 'SCRAM-SHA-512', '.*SCRAM-SHA-512',
      'admin signs in with SCRAM-SHA-512'],
    ['super.users', 'User:admin', '(.*;)? *User:admin *(;|$)', 'the playbooks and client.properties need User:admin'],
  ] if stage > 0 else []) + ([
    ['super.users', 'User:ANONYMOUS', '.*User:ANONYMOUS', 'the clients of the plaintext port need User:ANONYMOUS'],
  ] if stage == 3 and security_found | default(0) | int == 3 else []) -%}
  {%- set _ = rows.append({'file': '/etc/naru/broker-' ~ broker_id ~ '.properties', 'key': key, 'default': value,
    'applies_to_new': key == 'super.users', 'keep': keep, 'value': broker_settings.get(key, value),
    'reason': reason}) -%}
  {%- endfor -%}
  {{ rows }}

service_name: naru-broker@{{ broker_id }}.service
service_runtime_directory: broker-{{ broker_id }}
service_files:
  - /usr/local/naru
  - /etc/naru/broker-{{ broker_id }}.properties
  - /etc/systemd/system/naru-broker@.service
  - /etc/systemd/system/naru-broker@{{ broker_id }}.service.d/ansible.conf
  - "{{ '/etc/naru/backup.env' if backup_environment else '' }}"

apply_program: /usr/local/naru/bin/naru
apply_path: "{{ [ansible_inventory_sources | first | dirname, apply_file | expanduser] | path_join }}"
apply_client_file: "{{ security_dir }}/client.properties"
# A run with --check has not started, upgraded or secured the brokers.
apply_is_early: "{{ ansible_check_mode and ('brokers_to_start' in groups or 'brokers_to_restart' in groups) }}"
