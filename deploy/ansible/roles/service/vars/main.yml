---
# The brokers have no ACLs before stage 3.
service_is_secured: "{{ security_stage | int >= 3 }}"
service_kinds: "{{ naru_services | dict2items | selectattr('value.members') | map(attribute='key') | list }}"
service_plugins_dir: /usr/local/lib/naru-connect/{{ service_plugins.stat.checksum }}

# Values derived from `service_kind`, which is connect or schema-registry.
service_info: "{{ naru_services[service_kind] }}"
service_user: naru-{{ service_kind }}
service_dir: /etc/naru-{{ service_kind }}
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
