"""
Prints what newer releases of ansible-core reject or deprecate in the YAML files and templates named by the arguments.
Ansible reports such a fault only when it runs the task with certain values, but these rules cover every task.
The script needs Jinja's parser and therefore runs on the Python of Ansible.
"""
import re
import sys

import jinja2
import yaml
from jinja2 import nodes

CONDITIONS = ("when", "changed_when", "failed_when", "until", "that")
# The fields of registered results that are known to be boolean.
BOOLEAN_FIELDS = ("exists",)
# The variables with this prefix that are not facts.
NOT_FACTS = "ansible_(?:facts|become|play_hosts|inventory_sources|version|user|host|check_mode|diff_mode)"


def is_boolean(node):
    if isinstance(node, (nodes.And, nodes.Or)):
        # These operators return one of their operands.
        return is_boolean(node.left) and is_boolean(node.right)
    return (
        isinstance(node, (nodes.Compare, nodes.Test, nodes.Not))
        or (isinstance(node, nodes.Filter) and node.name == "bool")
        or (isinstance(node, nodes.Getattr) and node.attr in BOOLEAN_FIELDS)
    )


def condition_problems(condition):
    if isinstance(condition, bool):
        return
    if "{{" in condition:
        yield f"a condition must not contain a template: {condition}"
    elif not is_boolean(jinja2.Environment().parse("{{ %s }}" % condition).body[0].nodes[0]):
        yield f"a condition must be boolean: {condition}"


def problems_in(value):
    if isinstance(value, list):
        for item in value:
            yield from problems_in(item)
    elif isinstance(value, dict):
        for key, item in value.items():
            if key in CONDITIONS:
                for condition in item if isinstance(item, list) else [item]:
                    yield from condition_problems(condition)
            else:
                yield from problems_in(item)
        # An inventory's ansible_become=true takes precedence over the keyword, and also applies to localhost.
        if value.get("delegate_to") == "localhost" and value.get("vars", {}).get("ansible_become") is not False:
            yield f"a task on the control machine must set ansible_become to false: {value['name']}"
        # A run with --check would skip the command, and later tasks would take its empty output for a result.
        is_command = "ansible.builtin.command" in value or "ansible.builtin.shell" in value
        if is_command and value.get("changed_when") is False and value.get("check_mode") is not False:
            yield f"a command that only reads must set check_mode to false: {value['name']}"
        if "hosts" in value and "become" not in value:
            yield f"a play must state whether it needs root privileges: {value['name']}"


for path in sys.argv[1:]:
    with open(path, encoding="utf-8") as file:
        text = file.read()
    facts = re.findall(rf"\b(?!{NOT_FACTS}\b)ansible_\w+", text)
    problems = [f"a fact must be read from ansible_facts: {fact}" for fact in facts]
    if re.search(r"ansible_inventory_sources(?!\s*\|)", text):
        problems.append("ansible_inventory_sources can be a tuple, and must pass through a filter such as list")
    if path.endswith(".yml"):
        problems.extend(problems_in(yaml.safe_load(text)))
    for problem in problems:
        print(f"{path}: {problem}")
