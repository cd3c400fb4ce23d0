---
# Checks that the data directory belongs to this coordinator. Changes nothing.

- name: Check that the data belongs to this coordinator
  ansible.builtin.assert:
    that:
      - (coordinator_meta.stdout | from_json).node_id == node_id | int
      - (coordinator_meta.stdout | from_json).cluster_id == cluster_name | string
    fail_msg: >-
      {{ coordinator_data_dir }} on {{ inventory_hostname }} belongs to coordinator
      {{ (coordinator_meta.stdout | from_json).node_id }} of cluster
      '{{ (coordinator_meta.stdout | from_json).cluster_id }}', but the inventory specifies {{ node_id }} of
      '{{ cluster_name }}'. Correct node_id or cluster_name.
    quiet: true
  when: coordinator_meta.stdout != ''

# The coordinators without data would elect a leader among themselves and start an empty cluster.
- name: Check that a majority has not lost its data
  ansible.builtin.assert:
    that: >-
      coordinators_are_new | bool or coordinators_with_data | length == 0
      or groups.coordinators | difference(ansible_play_hosts) | length > 0
      or coordinators_with_data | length > groups.coordinators | length // 2
    fail_msg: >-
      Of {{ groups.coordinators | length }} coordinators, only those on {{ coordinators_with_data | join(', ') }} have
      data. Restore the disks of the others, or see "Recover from a lost majority" in docs/operations/recovery.md. If
      this cluster was never used, repeat with -e coordinators_are_new=true. To enlarge a quorum this much, first add
      the coordinators one at a time, as docs/operations/coordinators.md describes.
    quiet: true
