---
# Compares the cluster with the inventory, and refuses what a replacement cannot repair. Changes nothing. Sets
# `replacement`:
#
#   dead_coordinators, live_coordinators   the ids that leave the quorum; a dead one may return at another address
#   joining_hosts                          the hosts of the coordinators that are not voters at their address
#   changes_address                        whether running coordinators may expect one of these at another address
#   old_brokers, drained_brokers           the ids that are not in the inventory, and those of them that are in use
#   duplicates                             the nodes that run elsewhere than on their host in the inventory

- name: Check that all hosts take part
  ansible.builtin.assert:
    that: naru_hosts is subset(ansible_play_hosts)
    fail_msg: Run replace-host.yml without --limit. Delete the hosts that will not return from the inventory.
    quiet: true

- name: Check that the coordinators have a leader
  ansible.builtin.assert:
    that: common_quorum.rc | default(1) == 0
    fail_msg: >-
      Nothing was changed, because the coordinators have no leader. Start the coordinators on the remaining hosts (sudo
      systemctl start naru-coordinator). If most of them are lost, first follow "Recover from a lost majority" in
      docs/operations/recovery.md. {{ common_quorum.stdout | default('') }} {{ common_quorum.stderr | default('') }}
    quiet: true

- name: List the registered brokers
  ansible.builtin.command: >-
    timeout 30 {{ replacement_naru }} kafka-cluster list-endpoints --include-fenced-brokers {{ cluster_tool_options }}
  environment:
    NODE_DISABLE_COMPILE_CACHE: "1"
  delegate_to: "{{ running_brokers | first | default(inventory_hostname) }}"
  register: replacement_endpoints
  when: running_brokers | length > 0
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that the brokers respond
  ansible.builtin.assert:
    that: common_replicas.rc | default(1) == 0 and replacement_endpoints.rc | default(1) == 0
    fail_msg: >-
      Nothing was changed, because no broker of the inventory responds. Start the brokers with
      broker.yml -e allow_unlisted_nodes=true, and repeat this playbook.
      {{ common_replicas.stderr | default('') }} {{ replacement_endpoints.stderr | default('') }}
    quiet: true

# A coordinator whose file is newer than its process may use any addresses.
- name: Read the addresses that the running coordinators use
  ansible.builtin.shell:
    cmd: |
      sed -n 's/^members=//p' /etc/naru/coordinator.properties
      find /etc/naru/coordinator.properties -newer /run/naru/coordinator -printf outdated
  delegate_to: "{{ item }}"
  loop: "{{ running_coordinators }}"
  register: replacement_addresses
  changed_when: false
  check_mode: false

- name: Compare the cluster with the inventory
  ansible.builtin.set_fact:
    replacement: >-
      {%- set plan = {'dead_coordinators': [], 'live_coordinators': [], 'joining_hosts': [], 'changes_address': false,
                      'old_brokers': [], 'drained_brokers': [], 'duplicates': []} -%}
      {%- for id, _, _, state in replacement_members if id | int not in coordinator_ids -%}
      {%- set _ = plan['dead_coordinators' if state == 'no response' else 'live_coordinators'].append(id | int) -%}
      {%- endfor -%}

      {%- set settings = replacement_addresses.results | map(attribute='stdout_lines') | flatten | join(',') -%}
      {%- for host, id in groups.coordinators | zip(coordinator_ids) -%}
      {%- set name = hostvars[host].advertised_host | default(host) -%}
      {%- set member = replacement_members | selectattr(0, 'eq', id | string) | first | default([]) -%}
      {%- set is_stopped = member and host not in running_coordinators -%}
      {%- set has_moved = is_stopped and member[1] != name ~ ':2181' -%}
      {%- if is_stopped and member[3] != 'no response' -%}
      {%- set _ = plan.duplicates.append('Coordinator %s runs at %s, and not on %s.' % (id, member[1], host)) -%}
      {%- elif has_moved -%}
      {%- set _ = plan.dead_coordinators.append(id) -%}
      {%- endif -%}
      {%- if not member or member[2] != 'voter' or has_moved -%}
      {%- set _ = plan.joining_hosts.append(host) -%}
      {%- if settings.split(',') | select('match', 'outdated|%s@(?!%s:)' % (id, name | regex_escape)) | list -%}
      {%- set _ = plan.update({'changes_address': true}) -%}
      {%- endif -%}
      {%- endif -%}
      {%- endfor -%}

      {%- for id, address, state in replacement_brokers -%}
      {%- set host = groups.brokers | map('extract', hostvars) | selectattr('broker_ids', 'contains', id | int)
                     | map(attribute='inventory_hostname') | first | default('') -%}
      {%- if not host -%}
      {%- set _ = plan.old_brokers.append(id | int) -%}
      {%- set _ = plan.drained_brokers.extend([id | int] if state == 'unfenced' else []) -%}
      {%- elif state == 'unfenced' and host not in running_brokers -%}
      {%- set _ = plan.duplicates.append('Broker %s runs at %s, and not on %s.' % (id, address, host)) -%}
      {%- endif -%}
      {%- endfor -%}
      {%- for key in ['old_brokers', 'drained_brokers'] -%}
      {%- set _ = plan.update({key: (plan[key] + unlisted_brokers) | unique | sort}) -%}
      {%- endfor -%}
      {{ plan }}

- name: Check that no successor has the id of a running node
  ansible.builtin.assert:
    that: replacement.duplicates | length == 0
    fail_msg: >-
      Nothing was changed. {{ replacement.duplicates | join(' ') }} Power off the old host and repeat this playbook, or
      give its successor an unused node_id.
    quiet: true

# The volumes of a terminated instance still have the records that a drain would copy or give up.
- name: Check that no instance on AWS is merely missing
  ansible.builtin.assert:
    that: replacement.old_brokers | select('in', aws_node_ids | default([1, 2, 3])) | list | length == 0
    fail_msg: >-
      Nothing was changed, because aws_node_ids still lists a host that has no instance. Run aws-up.yml, which creates
      the instance with its old volumes. To remove the host instead, delete its id from aws_node_ids.
    quiet: true
  when: "'naru_aws' in groups"

- name: Report the plan
  ansible.builtin.debug:
    msg:
      - >-
        Coordinators that leave the quorum:
        {{ (replacement.dead_coordinators + replacement.live_coordinators) | join(', ') or 'none' }}
      - "Hosts whose coordinators join it: {{ replacement.joining_hosts | join(', ') or 'none' }}"
      - "Brokers that are drained and unregistered: {{ replacement.old_brokers | join(', ') or 'none' }}"
