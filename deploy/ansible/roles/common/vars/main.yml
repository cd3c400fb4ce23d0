---
# The hosts on which tasks/survey.yml has found running nodes.
running_nodes: "{{ installed | selectattr(1, 'eq', 'runs') | list }}"
running_coordinators: >-
  {{ running_nodes | selectattr(2, 'eq', 'coordinator') | map('first') | select('in', groups.coordinators) | list }}
running_brokers: >-
  {{ running_nodes | selectattr(2, 'eq', 'broker') | map('first') | select('in', groups.brokers) | unique | list }}
# The bind addresses that include 127.0.0.1.
loopback_hosts: (|0[.]0[.]0[.]0|::|\[::\]|127[.]0[.]0[.]1|localhost)$
# Connection options for tools on a broker's host, before this run has changed the cluster.
cluster_tool_options: >-
  --bootstrap-server {% for host in running_brokers[:3] -%}
  {{ hostvars[host].advertised_host | default(host) }}:{{ 9092 if security_found | int < 4 else 9095 }}
  {{- '' if loop.last else ',' }}
  {%- endfor %}{{ '' if security_found | int < 4 else ' --command-config /etc/naru/tools.properties' }}

# Whether the release checks its ports and super.users at startup. Release 0.9 does not know network.trusted.
refuses_open_ports: "{{ naru_version is version('0.10.0', '>=') }}"
# Whether the REST API of Connect needs a password, and its metrics the token, even in a plaintext cluster.
connect_has_password: "{{ refuses_open_ports | bool }}"
