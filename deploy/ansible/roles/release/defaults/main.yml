---
# Directory or URL with the release archives and their SHA256SUMS.
naru_releases: "{{ playbook_dir }}/../../release"
# Whether to use the archive that includes Node. Otherwise the host needs Node 24.
node_included: true
# The archive, and its checksum if there is no SHA256SUMS next to it.
naru_release: "{{ naru_releases }}/naru-{{ naru_version }}-{{ release_platform }}.tar.gz"
naru_release_sha256: ""
