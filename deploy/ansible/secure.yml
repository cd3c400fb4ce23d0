---
# Enables TLS and authentication on a running cluster through rolling restarts, without interrupting clients.
#
# | stage | coordinators                    | brokers                                   | clients
# |-------|---------------------------------|-------------------------------------------|------------------------------
# | 0     | plaintext                       | plaintext                                 | port 9092
# | 1     | accept TLS, too                 | accept TLS, too                           | port 9092, or 9094 with SASL
# | 2     | use TLS                         | use TLS to each other and to coordinators | the same
# | 3     | accept only TLS from each other | accept only TLS from each other; ACLs     | the same; no ACLs on 9092
# | 4     | the same                        | the same                                  | port 9094 with SASL
#
# The playbook stops after stage 3. When all clients use port 9094, run it again with -e close_plaintext=true.
# If a run is interrupted, repeat it.

- name: Run the checks
  ansible.builtin.import_playbook: checks.yml
  vars:
    security_stage: "{{ [security_found | int, 1] | max }}"

- name: Inspect the cluster
  hosts: coordinators:brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check that there is a cluster to change
      ansible.builtin.assert:
        that: security_found | int >= 0
        fail_msg: These hosts have no nodes yet. Run site.yml, which installs a secured cluster.
        quiet: true
      run_once: true

    - name: Check that all hosts take part
      ansible.builtin.assert:
        that: (groups.coordinators + groups.brokers) is subset(ansible_play_hosts)
        fail_msg: Run secure.yml without --limit, because nodes that are two stages apart cannot reach each other.
        quiet: true
      run_once: true
      when: security_found | int < 3

# The default of 9 skips the control machine, which takes part in the check of the inventory.
- name: Stage 1, coordinators
  ansible.builtin.import_playbook: coordinator.yml
  when: security_found | default(9) | int <= 1
  vars: {security_stage: 1, round: _1}

- name: Stage 1, brokers
  ansible.builtin.import_playbook: broker.yml
  when: security_found | default(9) | int <= 1
  vars: {security_stage: 1, round: _1}

- name: Stage 2, coordinators
  ansible.builtin.import_playbook: coordinator.yml
  when: security_found | default(9) | int <= 2
  vars: {security_stage: 2, round: _2}

- name: Stage 2, brokers
  ansible.builtin.import_playbook: broker.yml
  when: security_found | default(9) | int <= 2
  vars: {security_stage: 2, round: _2}

- name: Stage 3, coordinators
  ansible.builtin.import_playbook: coordinator.yml
  when: security_found | default(9) | int <= 3
  vars: {security_stage: 3, round: _3}

- name: Stage 3, brokers
  ansible.builtin.import_playbook: broker.yml
  when: security_found | default(9) | int <= 3
  vars: {security_stage: 3, round: _3}

- name: Stage 4, brokers
  ansible.builtin.import_playbook: broker.yml
  when: security_found | default(9) | int <= 4 and close_plaintext | default(false) | bool
  vars: {security_stage: 4, round: _4}
