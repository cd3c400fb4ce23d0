---
# The tasks take `check_node`, such as broker-1. Without it, they concern the whole run.
check_file: /var/lib/naru-check/{{ check_node | default('run') }}.json
check_is_coordinator: "{{ check_node | default('') is match('coordinator') }}"
# Only the host of a broker has the credentials of the tools.
check_host: >-
  {{ inventory_hostname
     if not check_is_coordinator | bool or inventory_hostname in running_brokers or not running_brokers
     else (groups.command_host | default([]) | select('in', running_brokers) | list + running_brokers) | first }}
check_cluster_options: >-
  --bootstrap-server {% for host in ([check_host] + running_brokers[:3]) | unique -%}
  {{ hostvars[host].advertised_host | default(host) }}:{{ 9092 if security_stage | int < 4 else 9095 }}
  {{- '' if loop.last else ',' }}
  {%- endfor %}{{ '' if security_stage | int < 4 else ' --command-config /etc/naru/tools.properties' }}
check_options: >-
  {{ broker_tool_options if check_node | default('') is match('broker') else check_cluster_options }}
  {{ '--node ' ~ check_node if check_node is defined else '' }}
  {{ '--config /etc/naru/coordinator.properties' if check_is_coordinator | bool and check_host == inventory_hostname
     else '' }}
check_commands:
  record: record {{ check_file }} {{ check_options }} {{ '--accept-damage' if accept_damage | bool else '' }}
  compare: >-
    compare {{ check_file }} {{ check_options }} --timeout {{ wait_seconds | int }}s
    {% for path in [give_up_dirs | default([])] | flatten | select %}--give-up={{ path | quote }} {% endfor %}
