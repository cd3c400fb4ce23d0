#!/usr/bin/python
"""Runs `naru apply` with input that exists only in the memory of this process, so that none can remain on the host."""

DOCUMENTATION = """
module: naru_apply
short_description: Apply a file of topics, users, ACLs and quotas
description:
  - Returns the output in C(lines), and the C(outcome), which is C(done), C(refused) or C(failed).
  - The task needs C(no_log), so another task must print the output and fail.
options:
  program: {description: The path of the command naru., type: str, required: true}
  name: {description: The name of the file in messages., type: str, required: true}
  content: {description: The file in Base64., type: str, required: true}
  options: {description: Further arguments of the command., type: str, required: true}
  connection: {description: The connection flags for suggested commands., type: str, required: true}
  settings: {description: The client settings., type: str, required: true}
  passwords: {description: The password of each user., type: raw, required: true}
"""

import base64
import os
import re
import resource
import shlex
import tempfile

from ansible.module_utils.basic import AnsibleModule


def problems_of(passwords):
    if not isinstance(passwords, dict):
        yield "apply_passwords must map the names of users to passwords that are defined."
        return
    for user, password in passwords.items():
        if user == "admin":
            yield "Set the password of admin in admin_password, not in apply_passwords."
        elif "/" in user or user in ("", ".", ".."):
            yield "apply_passwords cannot have the user '%s', because no file can have this name." % user
        elif not isinstance(password, str):
            # YAML reads 0123 as the number 83.
            yield "A password in apply_passwords is not a string. Put it in quotes."


def in_memory(content):
    descriptor = os.memfd_create("naru-apply")
    with open(descriptor, "wb", closefd=False) as file:
        file.write(content)
    return "/proc/%d/fd/%d" % (os.getpid(), descriptor)


def run(module, directory):
    given = module.params
    # Each password needs a file descriptor.
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    passwords = tempfile.mkdtemp(dir=directory)
    for user, password in given["passwords"].items():
        os.symlink(in_memory(password.encode()), os.path.join(passwords, user))
    os.symlink(in_memory(base64.b64decode(given["content"])), os.path.join(directory, given["name"]))
    argv = [given["program"], "apply", given["name"], "--password-dir", passwords]
    argv += ["--command-config", in_memory(given["settings"].encode())]
    argv += shlex.split(given["options"]) + (["--dry-run"] if module.check_mode else [])
    return module.run_command(argv, cwd=directory, environ_update={"NODE_DISABLE_COMPILE_CACHE": "1"})


def main():
    names = ("program", "name", "content", "options", "connection", "settings")
    texts = {name: {"type": "str", "required": True} for name in names}
    # With no_log on the option, Ansible would mask each word of the output that equals a password, and so reveal it.
    passwords = {"type": "raw", "required": True, "no_log": False}
    module = AnsibleModule(argument_spec=dict(texts, passwords=passwords), supports_check_mode=True)
    problems = list(problems_of(module.params["passwords"]))
    if problems:
        module.exit_json(outcome="refused", lines=problems)
    if not os.path.exists(module.params["program"]):
        module.exit_json(outcome="failed", lines=["Naru is not installed on this host. Run site.yml."])
    with tempfile.TemporaryDirectory(prefix="naru-apply-") as directory:
        status, output, errors = run(module, directory)
    # The client settings of this run disappear with it.
    pasteable = r"run on this host: `sudo %(program)s \1 %(connection)s`" % module.params
    errors = re.sub("run: naru (.*) --bootstrap-server .*", pasteable, errors)
    lines = (errors + output).splitlines()
    outcome = "done" if status == 0 else "refused" if "Nothing was changed." in lines else "failed"
    changed = outcome != "refused" and any(line.startswith(("+ ", "~ ")) for line in lines)
    if "cannot read the password" in errors or "needs a password" in errors:
        lines.append("The playbooks take the password of each user from apply_passwords.")
    missing = re.findall(r"confirm it with (--allow-[a-z-]+)", errors)
    if missing:
        flags = sorted(set(missing + re.findall(r"--allow-[a-z-]+", module.params["options"])))
        # Ansible prints double quotes and backslashes escaped, so the advice can contain neither.
        lines.append("To confirm, run the playbook again with -e '{apply_options: %s}'" % " ".join(flags))
    module.exit_json(changed=changed, outcome=outcome, lines=lines)


if __name__ == "__main__":
    main()
