---
- name: Create the bucket, whose name must be unique in all of AWS
  aws_calls:
    region: "{{ aws_backup_region }}"
    calls:
      - service: s3
        name: create_bucket
        with: "{{ {'Bucket': aws_backup_bucket} | combine({} if aws_backup_region == 'us-east-1' else location) }}"
      - service: s3
        name: put_bucket_tagging
        with: {Bucket: "{{ aws_backup_bucket }}", Tagging: {TagSet: ["{{ aws_cluster_tag }}"]}}
  when: aws_bucket.region == []
  vars:
    location: {CreateBucketConfiguration: {LocationConstraint: "{{ aws_backup_region }}"}}

- name: Make the bucket private and versioned
  aws_calls:
    region: "{{ aws_backup_region }}"
    calls:
      - service: s3
        name: put_public_access_block
        with:
          Bucket: "{{ aws_backup_bucket }}"
          PublicAccessBlockConfiguration:
            {BlockPublicAcls: true, IgnorePublicAcls: true, BlockPublicPolicy: true, RestrictPublicBuckets: true}
      - service: s3
        name: put_bucket_versioning
        with: {Bucket: "{{ aws_backup_bucket }}", VersioningConfiguration: {Status: Enabled}}
  when: aws_bucket.blocks != [true] * 4 or aws_bucket.versioning != 'Enabled'

# Without this rule, the objects of expired points would be billed forever. The operator's own rules are kept.
- name: Remove deleted objects after aws_backup_undo_days
  aws_calls:
    region: "{{ aws_backup_region }}"
    calls:
      - service: s3
        name: put_bucket_lifecycle_configuration
        with:
          Bucket: "{{ aws_backup_bucket }}"
          LifecycleConfiguration:
            Rules: "{{ aws_bucket.rules | rejectattr('ID', 'equalto', rule.ID) | list + [rule] }}"
  when: rule not in aws_bucket.rules
  vars:
    rule:
      ID: naru-deleted-objects
      Status: Enabled
      Filter: {Prefix: ""}
      NoncurrentVersionExpiration: "{{ {'NoncurrentDays': aws_backup_undo_days | int} }}"
      Expiration: {ExpiredObjectDeleteMarker: true}
