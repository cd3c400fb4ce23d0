---
galaxy_info:
  author: The Naru authors
  description: Takes the nodes that have left the inventory out of the cluster
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - {name: Debian, versions: [bookworm]}
    - {name: Ubuntu, versions: [all]}
    - {name: Amazon, versions: [all]}
dependencies:
  - role: common
