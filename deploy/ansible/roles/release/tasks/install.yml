---
# Unpacks the release next to the installed ones. The active release does not change until activate.yml runs.

- name: Check whether the release is installed
  ansible.builtin.stat:
    path: "{{ release_directory }}"
  register: release_installed

- name: Report the release that would be installed
  ansible.builtin.debug:
    msg: "{{ naru_release | basename }} would be unpacked into {{ release_directory }}."
  changed_when: true
  when: not release_installed.stat.exists and ansible_check_mode | bool

- name: Install the release
  when: not release_installed.stat.exists and not ansible_check_mode
  block:
    - name: Create a directory for unpacking
      ansible.builtin.file:
        path: /usr/local/.naru-unpacked
        state: directory
        mode: "0755"

    - name: Unpack the release
      ansible.builtin.unarchive:
        src: "{{ '/var/tmp/' ~ (naru_release | basename) if release_is_url | bool else naru_release }}"
        dest: /usr/local/.naru-unpacked
        remote_src: "{{ release_is_url | bool }}"
        owner: root
        group: root

    - name: Record its checksum
      ansible.builtin.copy:
        content: "{{ naru_release_sha256 if release_is_url | bool else release_file.stat.checksum }}"
        dest: /usr/local/.naru-unpacked/naru-{{ naru_version }}/.sha256
        mode: "0644"

    # The rename is atomic, so a partly unpacked release never appears under its final name.
    - name: Move the release into place
      ansible.builtin.command:
        cmd: mv /usr/local/.naru-unpacked/naru-{{ naru_version }} {{ release_directory }}
        creates: "{{ release_directory }}"

    - name: Remove temporary files
      ansible.builtin.file:
        path: "{{ item }}"
        state: absent
      loop:
        - /usr/local/.naru-unpacked
        - /var/tmp/{{ naru_release | basename }}
