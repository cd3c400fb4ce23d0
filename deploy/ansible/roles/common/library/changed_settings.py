#!/usr/bin/python
"""Finds the changes of settings that would cut an installed node off from its state, its users or the playbooks."""

DOCUMENTATION = """
module: changed_settings
short_description: Compare protected settings with an installed file
description:
  - Returns the forbidden C(changes), each with the C(old) value.
  - A file that does not exist has none, except for a setting with C(applies_to_new).
  - Only a change counts, so a value that is already installed is never refused.
options:
  settings:
    description:
      - Each has a C(file), a C(key), its new C(value), and the C(default) for a file without the key.
      - With the pattern C(keep), only a change from a value that matches to one that does not is forbidden.
    type: list
    elements: dict
    required: true
"""

import os
import re

from ansible.module_utils.basic import AnsibleModule


def changes_of(settings):
    for setting in settings:
        values = []
        if os.path.exists(setting["file"]):
            with open(setting["file"], errors="replace") as file:
                values = re.findall(r"(?m)^%s=(.*)" % re.escape(setting["key"]), file.read())
        elif not setting.get("applies_to_new"):
            continue
        old, new = (str(value).strip() for value in ((values or [setting.get("default", "")])[-1], setting["value"]))
        keep = setting.get("keep", re.escape(old) + "$")
        if re.match(keep, old) and not re.match(keep, new):
            yield dict(setting, old=old)


def main():
    arguments = {"settings": {"type": "list", "elements": "dict", "required": True}}
    module = AnsibleModule(argument_spec=arguments, supports_check_mode=True)
    module.exit_json(changed=False, changes=list(changes_of(module.params["settings"])))


if __name__ == "__main__":
    main()
