#!/usr/bin/python
"""Calls the AWS API directly, for the operations that have no module in the oldest supported amazon.aws."""

DOCUMENTATION = """
module: aws_calls
short_description: Call operations of the AWS API
description: Returns the selected part of each response in C(found).
options:
  calls:
    description:
      - Each call has a C(name) in boto3, and optionally a C(service), C(with) and a JMESPath C(select).
      - The error code in C(absent) means that the resource does not exist, and gives an empty response.
    type: list
    elements: dict
    required: true
"""

from ansible_collections.amazon.aws.plugins.module_utils.modules import AnsibleAWSModule

try:
    import botocore.exceptions
    import jmespath
except ImportError:
    pass  # AnsibleAWSModule reports a missing boto3.


def respond(client, name, parameters):
    if client.can_paginate(name):
        return client.get_paginator(name).paginate(**parameters).build_full_result()
    return getattr(client, name)(**parameters)


def main():
    module = AnsibleAWSModule(
        argument_spec={"calls": {"type": "list", "elements": "dict", "required": True}}, supports_check_mode=True
    )
    calls = module.params["calls"]
    changed = any(not call["name"].startswith(("describe_", "get_", "list_")) for call in calls)
    if changed and module.check_mode:
        module.exit_json(changed=True)
    clients = {service: module.client(service) for service in {call.get("service", "ec2") for call in calls}}
    found = []
    for call in calls:
        try:
            response = respond(clients[call.get("service", "ec2")], call["name"], call.get("with", {}))
        except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError) as error:
            if "absent" not in call or getattr(error, "response", {}).get("Error", {}).get("Code") != call["absent"]:
                module.fail_json_aws(error, msg=call["name"])
            response = {}
        if response.get("Unsuccessful"):
            module.fail_json(msg="%s: %s" % (call["name"], response["Unsuccessful"]))
        found.append(jmespath.search(call.get("select", "`[]`"), response) or [])
    module.exit_json(changed=changed, found=found)


if __name__ == "__main__":
    main()
