---
# The nodes of this release refuse those before 0.9.0, so a rolling restart would end with a split cluster.

- name: Check that the running nodes support a rolling upgrade
  ansible.builtin.assert:
    that: outdated | length == 0
    fail_msg: >-
      A release before 0.9.0 runs on {{ outdated | join(', ') }}, so nothing was changed. First upgrade to 0.9.1 with
      the playbooks in its archive. Or stop the whole cluster: run sudo systemctl stop 'naru-broker@*' on every host,
      and then sudo systemctl stop naru-coordinator. Then run site.yml.
    quiet: true
  vars:
    outdated: >-
      {{ installed | selectattr(1, 'eq', 'release') | selectattr(2, 'match', '0[.][1-8][.]') | map('first')
         | select('in', running_nodes | map('first') | list) | list }}
