---
# The brokers have no ACLs before stage 3.
service_is_secured: "{{ security_stage | int >= 3 }}"
service_kinds: "{{ naru_services | dict2items | selectattr('value.members') | map(attribute='key') | list }}"
service_plugins_dir: /usr/local/lib/naru-connect/{{ service_plugins.stat.checksum }}
# The input of the common role's check-settings.yml. The services keep their state in these topics.
service_protected_settings: >-
  {%- set rows = [] -%}
  {%- for kind, own, key, topic in [
    ['connect', connect_settings, 'config.storage.topic', 'connect-configs'],
    ['connect', connect_settings, 'offset.storage.topic', 'connect-offsets'],
    ['schema-registry', schema_registry_settings, 'kafkastore.topic', '_schemas'],
  ] if inventory_hostname in naru_services[kind].members -%}
  {%- set _ = rows.append({'file': '/etc/naru-' ~ kind ~ '/service.properties', 'key': key, 'default': topic,
    'value': (own or {}).get(key, topic), 'reason': 'the state of ' ~ kind ~ ' is in the first topic'}) -%}
  {%- endfor -%}
  {{ rows }}

# Values derived from `service_kind`, which is connect or schema-registry.
service_info: "{{ naru_services[service_kind] }}"
service_user: naru-{{ service_kind }}
service_dir: /etc/naru-{{ service_kind }}
service_own_settings: "{{ (connect_settings if service_kind == 'connect' else schema_registry_settings) or {} }}"
# Connectors can read the files and secrets of a worker, so only the inventory may declare its network trusted.
service_has_password: >-
  {{ service_is_secured | bool or service_kind == 'connect' and connect_has_password | bool
     and not service_own_settings.get('network.trusted', false) | bool
     and service_own_settings.get('listeners.https.ssl.client.auth') != 'required' }}
service_has_plugins: "{{ service_kind == 'connect' and connect_plugins != '' }}"
# A lookup creates its file if that does not exist.
service_password: "{{ lookup('stored_password', security_dir ~ '/' ~ service_kind ~ '-password') }}"
service_rest_password: "{{ lookup('stored_password', security_dir ~ '/' ~ service_kind ~ '-rest-password') }}"

service_name: naru-service@{{ service_kind }}.service
service_runtime_directory: "{{ service_kind }}"
service_files:
  - "{{ service_dir }}/service.properties"
  - "{{ service_dir }}/secrets.properties"
  - /etc/systemd/system/naru-service@.service
  - /etc/systemd/system/{{ service_name }}.d/ansible.conf
