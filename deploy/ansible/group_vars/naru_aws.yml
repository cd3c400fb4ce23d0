---
# Derives the connection and the disks of each instance that aws_ec2.yml finds. Settings belong in all.yml.

# Host keys are recorded under the instance id, because a new instance can receive the address of an old one.
aws_ssh_options: >-
  -o StrictHostKeyChecking=accept-new -i {{ aws_ssh_key | default('~/.ssh/id_ed25519') | expanduser | quote }}
aws_bastion_ssh: >-
  ssh {{ aws_ssh_options }} -o HostKeyAlias={{ hostvars[groups.bastion[0]].ec2_instance_id }}
  {{ hostvars[groups.bastion[0]].ansible_user }}@{{ hostvars[groups.bastion[0]].ansible_host }}
ansible_ssh_common_args: >-
  {{ aws_ssh_options }} -o HostKeyAlias={{ ec2_instance_id }}
  {{ '' if 'bastion' in group_names else '-o ' ~ ('ProxyCommand=' ~ aws_bastion_ssh ~ ' -W %h:%p') | quote }}

# Data volumes are attached as /dev/xvdca, /dev/xvdcb and so on, but the kernel identifies them only by their ids. A gap
# in that sequence fails the check of the disks, so that the remaining volumes keep their mount points.
format_disks: >-
  {%- set attached = ec2_block_device_mappings | items2dict(key_name='device_name', value_name='ebs') -%}
  {%- set last = attached | select('match', '/dev/xvdc[a-p]$') | max | default('/dev/xvdca') -%}
  {%- set disks = [] -%}
  {%- for letter in 'abcdefghijklmnop' if letter <= last[-1] -%}
  {%- set id = attached.get('/dev/xvdc' ~ letter, {}).get('volume_id', 'of_disk' ~ loop.index) -%}
  {%- set _ = disks.append({'device': '/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_' ~ id | replace('-', ''),
                            'mount': '/data/naru/disk' ~ loop.index}) -%}
  {%- endfor -%}
  {{ disks }}
data_dirs: "{{ format_disks | map(attribute='mount') | list }}"

# One broker uses all volumes of its host, unless brokers_per_host is set.
broker_default_count_max: 1
