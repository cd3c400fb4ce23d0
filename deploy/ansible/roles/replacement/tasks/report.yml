---
# Records are given up only by the operator, after everything else is done.

- name: Report the old nodes that still run
  ansible.builtin.debug:
    msg: >-
      An old host STILL RUNS
      ({{ (replacement.live_coordinators | map('regex_replace', '^', 'coordinator ') | list
      + brokers | map('regex_replace', '^', 'broker ') | list) | join(', ') }}).
      The cluster no longer needs it. Power it off{{ ', and repeat this playbook' if brokers else '' }}.
  when: (replacement.live_coordinators + brokers) | length > 0
  vars:
    brokers: "{{ replacement_unregistered.results | default([]) | selectattr('rc') | map(attribute='item') | list }}"

- name: Fail with the partitions that only the old brokers have
  ansible.builtin.fail:
    msg: >-
      {{ ['Everything else is done. Decide on these partitions, on %s, and repeat this playbook.' % inventory_hostname]
         + replacement_drained.stderr[replacement_drained.stderr.index(replacement_lost_title):].splitlines() }}
  when: replacement_drained.rc | default(0) != 0

- name: List the partitions without a leader
  ansible.builtin.command: >-
    {{ replacement_naru }} topics --describe --unavailable-partitions {{ cluster_tool_options }}
  register: replacement_leaderless
  changed_when: false
  check_mode: false

# A successor with the id of its predecessor has empty replicas, which the controller does not elect by itself.
- name: Fail with the other partitions that have no leader
  ansible.builtin.fail:
    msg: >-
      {%- set lines = [
        'Everything else is done, but these partitions have no leader. naru doctor says what each waits for.',
        'If that was on the lost disks, run these commands on %s.' % inventory_hostname,
        'Each gives up the records that no running replica of its partition has.'] -%}
      {%- for topic, number in partitions -%}
      {%- set _ = lines.append('  sudo %s leader-election --election-type unclean --topic %s --partition %s %s'
                               % (replacement_naru, topic, number, cluster_tool_options)) -%}
      {%- endfor -%}
      {{ lines }}
  when: partitions | length > 0
  vars:
    partitions: "{{ replacement_leaderless.stdout | regex_findall('Topic: ([^\\s]+)\\s+Partition: ([0-9]+)') }}"
