---
# Installs the cluster, or updates it to match the inventory. A second run changes nothing.

- name: Coordinators
  ansible.builtin.import_playbook: coordinator.yml

# With allow_unlisted_nodes, these restarts would wait in vain, because they become safe only through a drain.
- name: Postpone the restarts that wait for a dead broker
  hosts: brokers
  gather_facts: false
  become: true
  tasks:
    - name: Ask the brokers what they wait for
      ansible.builtin.include_role:
        name: broker
        tasks_from: postpone
      when: unlisted_brokers | default([]) | length > 0

- name: Brokers
  ansible.builtin.import_playbook: broker.yml
  vars:
    postponed_action: >-
      {{ 'restart' if groups.brokers | map('extract', hostvars) | map(attribute='broker_awaits_unlisted', default=false)
         | map('bool') | select | list else '' }}

- name: Topics, users, ACLs and quotas
  ansible.builtin.import_playbook: apply.yml

- name: Report the postponed restarts
  hosts: brokers
  gather_facts: false
  become: false
  tasks:
    - name: Report the postponed restarts
      ansible.builtin.debug:
        msg: >-
          The running brokers were NOT RESTARTED, because writes would fail while a broker that has left the inventory
          is down. Run replace-host.yml. Or {{ unlisted_advice }}. Then repeat site.yml.
      when: broker_plan | default('') == 'restart' and inventory_hostname not in groups.brokers_to_restart | default([])
