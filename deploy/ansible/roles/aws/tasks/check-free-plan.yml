---
# An account with the free plan is offered every instance type, but can launch only a few.

# This call needs a recent boto3 and a permission of its own, so the playbook continues if it fails.
- name: Read the plan of the account
  aws_calls:
    region: us-east-1
    calls: [{service: freetier, name: get_account_plan_state, select: accountPlanType}]
  register: aws_account_plan
  failed_when: false

- name: Report that the plan is unknown
  ansible.builtin.debug:
    msg: The plan of the account could not be read. If it is the free plan, see "Sizing" in docs/operations/aws.md.
  when: aws_account_plan.found is undefined

- name: Check the instance types against the free plan
  when: aws_account_plan.found | default([]) == ['FREE']
  block:
    - name: List the instance types of the free plan
      aws_calls:
        calls:
          - name: describe_instance_types
            with: {Filters: [{Name: free-tier-eligible, Values: ["true"]}]}
            select: sort(InstanceTypes[].InstanceType)
      register: aws_free_types

    - name: Check that the free plan allows the instance types
      ansible.builtin.assert:
        that: aws_new_types is subset(aws_free_types.found[0])
        fail_msg: >-
          Nothing was created. The free plan of this account does not allow {{ aws_new_types
          | difference(aws_free_types.found[0]) | sort | join(' or ') }}. Upgrade the account, or choose
          aws_instance_type and aws_bastion_type from {{ aws_free_types.found[0] | join(', ') }}.
        quiet: true
