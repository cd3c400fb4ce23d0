---
# Checks a changed advertised_host. Each restarted node could look healthy until the last one loses the others.

- name: Look for a running node that has another address
  ansible.builtin.shell:
    cmd: |
      changed() {
        [ -f "$1" ] && ! grep "^$2=" "$1" | grep -qF -- "$3" && ss -Hltn "sport = :$4" | grep -q . && echo "$4"
      }
      {% if inventory_hostname in groups.coordinators and 'members' not in coordinator_settings | default({}) %}
      changed /etc/naru/coordinator.properties members "@$host:" 2181 && exit
      {% endif %}
      {% if inventory_hostname in groups.brokers and 'advertised.listeners' not in broker_settings | default({}) %}
      changed /etc/naru/broker-{{ node_id }}.properties advertised.listeners "//$host:" "$port"
      {% endif %}
  environment:
    host: "{{ advertised_host }}"
    port: "{{ 9092 if security_found | int < 4 else 9095 }}"
  register: common_readdressed
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that another host reaches the new address
  ansible.builtin.wait_for:
    host: "{{ advertised_host | trim('[]') }}"
    port: "{{ common_readdressed.stdout }}"
    timeout: 10
    msg: >-
      Nothing was changed. The nodes on {{ inventory_hostname }} cannot be reached at their new address
      {{ advertised_host }}:{{ common_readdressed.stdout }}. Correct advertised_host, the DNS or the firewall. If you
      intend this, add -e allow_settings=advertised_host.
  delegate_to: "{{ ansible_play_hosts | reject('eq', inventory_hostname) | first | default(inventory_hostname) }}"
  check_mode: false
  when: common_readdressed.stdout != '' and 'advertised_host' not in allow_settings.split(',')
