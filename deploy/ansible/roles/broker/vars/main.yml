---
# Values derived from `broker_number`, the broker's position on its host, starting at 1.
broker_id: "{{ node_id | int + 100 * (broker_number | int - 1) }}"
broker_client_port: "{{ 9092 + 10 * (broker_number | int - 1) }}"
broker_internal_port: "{{ 9093 + 10 * (broker_number | int - 1) }}"
broker_secure_client_port: "{{ 9094 + 10 * (broker_number | int - 1) }}"
broker_secure_internal_port: "{{ 9095 + 10 * (broker_number | int - 1) }}"
broker_http_port: "{{ 9404 + 10 * (broker_number | int - 1) }}"
broker_dir: "{{ data_dirs[(broker_number | int - 1) % data_dirs | length] }}/broker-{{ broker_id }}"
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

spread_dir: /var/cache/naru/moves
spread_brokers: "{{ groups.brokers | map('extract', hostvars, 'broker_ids') | flatten | sort }}"
