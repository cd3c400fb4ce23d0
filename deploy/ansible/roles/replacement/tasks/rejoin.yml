---
# A coordinator that is not a voter joins like an empty one, also if it has the files of an interrupted attempt or of
# an earlier membership.

- name: Stop a coordinator that runs outside of the quorum
  ansible.builtin.systemd:
    name: naru-coordinator.service
    state: stopped
  when: inventory_hostname in running_coordinators

- name: Mark the coordinator as one that copies the state of the others
  ansible.builtin.set_fact:
    coordinator_rejoins: true
