---
# Checks that security_dir belongs to this cluster, before anything is written to it.

# Certificates from another CA would disconnect the clients, and the nodes from each other.
- name: Check that this machine has the certificates of the cluster
  ansible.builtin.assert:
    that: security_ca_file is exists or security_found | int < 1 or replace_ca | bool
    fail_msg: >-
      The nodes already have certificates, but {{ security_dir }} is not on this machine. Copy the directory from the
      machine that installed the cluster, or set security_dir to its location.
    quiet: true

- name: Check that the nodes trust the CA of the directory
  ansible.builtin.assert:
    that: trusted | public_keys | intersect(lookup('ansible.builtin.file', security_ca_file) | public_keys) | length > 0
    fail_msg: >-
      The nodes on {{ item }} do not trust the CA in {{ security_dir }}, so the directory or the host belongs to another
      cluster. Correct security_dir or the hosts. To install this CA, which locks out all clients that do not trust it,
      add -e replace_ca=true.
    quiet: true
  loop: "{{ security_installed_cas | map('first') | list }}"
  when: security_found | int >= 1 and not replace_ca | bool
  vars:
    trusted: "{{ security_installed_cas | selectattr(0, 'eq', item) | map('last') | first }}"

# The playbooks write the client settings only after the hosts have received the CA.
- name: Check that a new cluster does not receive the keys of another
  ansible.builtin.assert:
    that: (security_dir ~ '/client.properties') is not exists
    fail_msg: >-
      {{ security_dir }} has the keys and passwords of a cluster that is not on these hosts. Set another security_dir
      or cluster_name. If these hosts replace that cluster, add -e reuse_security_dir=true.
    quiet: true
  when: security_installed_cas | length == 0 and not (reuse_security_dir | bool or is_restoring | bool)
