"""Writes a properties file like the module `template`, and hides the values of secrets in the output of --diff."""
import re

from ansible.plugins.action.template import ActionModule as Template

# All other lines continue the previous value, as the lines of a key in PEM format do.
SETTING = re.compile(r"^(?=(?:\w+(?:\.[\w-]+)+|listeners|members)\s*=)", re.MULTILINE)
SECRET_NAME = re.compile(r"password|secret|credentials|jaas|user\.info|\.(key|token)\s*$", re.IGNORECASE)
# A URL with a password, or a secret in a line that somebody has indented or commented out.
SECRET_VALUE = re.compile(r"://[^/\s]*@|password|secret\b|credentials|PRIVATE KEY", re.IGNORECASE)


def without_secrets(text, previous):
    unchanged = SETTING.split(previous)

    def shown(setting):
        name, separator, value = setting.partition("=")
        if not separator or not (SECRET_NAME.search(name) or SECRET_VALUE.search(value)):
            return setting
        return "%s=(%s)\n" % (name, "hidden" if setting in unchanged else "hidden, new value")

    return "".join(shown(setting) for setting in SETTING.split(text))


class ActionModule(Template):
    def run(self, tmp=None, task_vars=None):
        result = super().run(tmp, task_vars)
        diffs = result.get("diff", [])
        # A single diff describes the owner and the mode of the file.
        for diff in diffs if isinstance(diffs, list) else []:
            before, after = (as_text(diff.get(side, "")) for side in ("before", "after"))
            diff.update(before=without_secrets(before, before), after=without_secrets(after, before))
        return result


def as_text(content):
    return content.decode(errors="replace") if isinstance(content, bytes) else content
