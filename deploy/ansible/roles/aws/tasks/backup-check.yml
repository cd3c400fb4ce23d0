---
# Sets aws_bucket, and checks that the brokers, and only they, can be given access to the bucket. Changes nothing.

- name: Check that Connect has its own hosts
  ansible.builtin.import_role:
    name: service
    tasks_from: check-profile

- name: Check that the brokers have no other instance profile
  ansible.builtin.assert:
    that: item.iam_instance_profile.arn | default(aws_backup_role) | basename == aws_backup_role
    fail_msg: >-
      Nothing was created. {{ item.tags['naru:host'] }} already has an instance profile, and can have only one. Detach
      it in EC2, or give it access to a bucket of your own and set backup_url instead of aws_backup_bucket.
    quiet: true
  loop: "{{ aws_instances }}"
  loop_control:
    label: "{{ item.tags['naru:host'] }}"
  when: item.tags['naru:node-id'] | int in aws_node_ids

- name: Check that the role belongs to the cluster
  ansible.builtin.assert:
    that: aws_role.tags == [] or aws_cluster_tag in aws_role.tags
    fail_msg: Nothing was created. The role {{ aws_backup_role }} has another owner. Choose another cluster name.
    quiet: true

- name: Look for the bucket in this account
  aws_calls:
    calls: [{service: s3, name: list_buckets, select: "Buckets[?Name=='{{ aws_backup_bucket }}'].Name"}]
  register: aws_found_buckets

- name: Read the settings of the bucket
  aws_calls:
    region: "{{ aws_backup_region }}"
    calls:
      - service: s3
        name: get_bucket_location
        with: &bucket {Bucket: "{{ aws_backup_bucket }}"}
        select: LocationConstraint || 'us-east-1'
      - {service: s3, name: get_bucket_tagging, with: *bucket, select: TagSet, absent: NoSuchTagSet}
      - {service: s3, name: get_bucket_versioning, with: *bucket, select: Status}
      - service: s3
        name: get_public_access_block
        with: *bucket
        select: PublicAccessBlockConfiguration.*
        absent: NoSuchPublicAccessBlockConfiguration
      - service: s3
        name: get_bucket_lifecycle_configuration
        with: *bucket
        select: Rules
        absent: NoSuchLifecycleConfiguration
  register: aws_found_bucket
  when: aws_found_buckets.found[0] != []

- name: Record the settings of the bucket
  ansible.builtin.set_fact:
    aws_bucket: >-
      {{ dict(['region', 'tags', 'versioning', 'blocks', 'rules'] | zip(aws_found_bucket.found | default([[]] * 5))) }}

- name: Check that the bucket can be used
  ansible.builtin.assert:
    that: item.is_valid | bool
    fail_msg: Nothing was created. The bucket {{ aws_backup_bucket }} {{ item.problem }}
    quiet: true
  loop_control:
    label: "{{ aws_backup_bucket }}"
  loop:
    - problem: does not exist in this account. Correct aws_backup_bucket.
      is_valid: "{{ aws_bucket.region != [] or not aws_backup_read_only | bool }}"
    - problem: is in {{ aws_bucket.region }}. Set aws_backup_region to that region.
      is_valid: "{{ aws_bucket.region in [[], aws_backup_region] }}"
    - problem: >-
        lacks the tag naru:cluster={{ aws_cluster }}. Choose another name, or add the tag if the bucket is meant for
        this cluster. To rehearse a restore from it, set aws_backup_read_only.
      is_valid: "{{ aws_bucket.region == [] or aws_backup_read_only | bool or aws_cluster_tag in aws_bucket.tags }}"

- name: Warn that the brokers depend on the NAT gateway
  ansible.builtin.debug:
    msg: >-
      WARNING: The brokers reach the bucket {{ aws_backup_bucket }} through the NAT gateway, because
      {{ 'it is in another region' if aws_backup_region != aws_cluster_region else 'aws_s3_endpoint is false' }}.
      Every byte is billed, and all brokers lose the bucket when the first zone fails. See docs/operations/aws.md.
  when: aws_backup_region != aws_cluster_region or not aws_s3_endpoint | bool
