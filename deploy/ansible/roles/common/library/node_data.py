#!/usr/bin/python
"""Compares the directories that the nodes of a host have with those that the inventory gives them."""

DOCUMENTATION = """
module: node_data
short_description: Keep nodes with their data
description:
  - The settings of a node name its directories. The file directories.json adds where each was, because a disk that is
    not mounted otherwise looks like a new one. Its entry for a directory whose data was deleted on purpose is null.
  - C(check) returns the C(problems), and the nodes that have C(lost) all their data.
  - C(prepare) creates the missing directories, and records where they are.
  - C(forget) records that the data of the nodes was deleted.
options:
  action: {description: What to do., type: str, choices: [check, prepare, forget], default: check}
  nodes: {description: The directories of each node in the inventory., type: dict, default: {}}
  give_up: {description: Paths at and below which data may be left., type: list, elements: str, default: []}
  unmounted: {description: Whether each disk that this run mounts has a filesystem., type: dict, default: {}}
  is_restoring: {description: Whether missing data is expected., type: bool, default: false}
  root: {description: The directory that has etc/naru and run/naru., type: str, default: /}
"""

import glob
import json
import os
import re
import shutil

from ansible.module_utils.basic import AnsibleModule

REPLICA = re.compile(r".+-(0|[1-9]\d*)(\.\w+-(future|stray))?$")
# The units have private copies of these directories, which systemd deletes when a node stops.
TEMPORARY = ("/tmp", "/var/tmp")


def is_within(path, parent):
    return (os.path.normpath(path) + "/").startswith(os.path.normpath(parent).rstrip("/") + "/")


def is_same(one, other):
    try:
        return os.path.samefile(one, other)
    except OSError:
        return os.path.realpath(one) == os.path.realpath(other)


def state_of(directory):
    try:
        return "used" if set(os.listdir(directory)) - {"lost+found"} else "empty"
    except FileNotFoundError:
        return "missing"
    except OSError:
        return "unreadable"


def has_data(node, directory):
    """A directory that a rebalance has emptied still has the identity of its broker, which is not worth keeping."""
    if state_of(directory) != "used":
        return False
    return node == "coordinator" or any(REPLICA.match(name) for name in os.listdir(directory))


def files_of(directory):
    paths = (os.path.join(folder, name) for folder, _, names in os.walk(directory) for name in names)
    return {(os.path.relpath(path, directory), os.lstat(path).st_size) for path in paths}


class Host:
    def __init__(self, params):
        self.params = params
        self.record_file = os.path.join(params["root"], "etc/naru/directories.json")
        self.record = {}
        if os.path.exists(self.record_file):
            with open(self.record_file) as file:
                self.record = json.load(file)
        # Unlike os.path.ismount, this table has bind mounts, and can be read while a disk has failed.
        with open("/proc/self/mounts", errors="replace") as file:
            self.mounts = [line.split()[1] for line in file] + ["/"]
        self.mounts += [os.path.realpath(path) for path in params["unmounted"]]

    def installed(self, node="*"):
        directories = []
        for path in glob.glob(os.path.join(self.params["root"], "etc/naru", node + ".properties")):
            with open(path, errors="replace") as file:
                values = re.findall(r"(?m)^(?:data\.dir|log\.dirs)\s*=(.*)", file.read())
            directories += [part.strip() for value in values[-1:] for part in value.split(",") if part.strip()]
        return directories

    def place_of(self, directory):
        path = os.path.realpath(directory)
        return {"path": path, "mount": max((mount for mount in self.mounts if is_within(path, mount)), key=len)}

    def is_given_up(self, directory):
        return any(is_within(directory, path) for path in self.params["give_up"])

    def was_deleted(self, directory):
        return self.params["is_restoring"] or (directory in self.record and self.record[directory] is None)

    def displacement(self, directory):
        """Says why a directory without data is not the one that the last run has seen."""
        before, now = self.record.get(directory), self.place_of(directory)
        if not before or self.was_deleted(directory) or state_of(directory) not in ("empty", "missing"):
            return None
        if before["path"] != now["path"] and state_of(before["path"]) == "used":
            return "has its data in %s, but %s now leads to %s" % (before["path"], directory, now["path"])
        if before["mount"] != now["mount"]:
            return "had its data in %s on the disk at %s, but that path is now on the disk at %s, without data" % (
                directory, before["mount"], now["mount"])
        return None

    def departures(self, node, planned):
        """Yields each directory that the node would lose, with the reason."""
        installed = self.installed(node)
        # A directory that is given up may hang.
        wanted = [old for old in installed if not self.is_given_up(old)]
        arrived = [new for new in planned if new not in installed and state_of(new) == "used"]
        arrived = [new for new in arrived if not any(is_same(new, old) for old in wanted)]
        runs = os.path.isdir(os.path.join(self.params["root"], "run/naru", node))
        instead = "but the inventory gives it " + ", ".join(planned)
        # Copies are matched first, so that none of them is taken for a directory that was moved.
        for old in sorted(wanted, key=lambda old: state_of(old) != "used"):
            if any(is_same(old, new) for new in planned):
                if self.displacement(old):
                    yield old, self.displacement(old)
            elif state_of(old) == "used":
                copies = [new for new in arrived if not runs and files_of(new) == files_of(old)]
                if copies:
                    arrived.remove(copies[0])
                elif has_data(node, old):
                    yield old, "has data in %s, %s" % (old, instead)
            elif self.was_deleted(old) or (state_of(old) == "empty" and not self.displacement(old)):
                continue
            elif arrived:
                arrived.pop()
            else:
                yield old, "has used %s, which is missing or unreadable, %s" % (old, instead)

    def has_lost_all(self, node, planned):
        to_be_mounted = [mount for mount, has_filesystem in self.params["unmounted"].items() if has_filesystem]
        if any(state_of(new) == "used" or self.place_of(new)["mount"] in to_be_mounted for new in planned):
            return False
        return any(
            not self.was_deleted(old) and (self.is_given_up(old) or (old in self.record and state_of(old) != "empty"))
            for old in self.installed(node))

    def unusable(self):
        """Yields the reason for each directory in which its node could not keep data."""
        seen = []
        for node, planned in self.params["nodes"].items():
            for new in planned:
                twins = [other for other in seen if is_same(new, other)]
                seen.append(new)
                if not re.match(r"/\S*$", new):
                    yield node, "cannot use '%s', which is not an absolute path without spaces" % new
                elif twins:
                    yield node, "cannot use %s, which is the same directory as %s" % (new, twins[0])
                elif state_of(new) != "used" and any(
                        is_within(os.path.realpath(new), self.params["root"].rstrip("/") + path) for path in TEMPORARY):
                    yield node, "cannot use %s, because its temporary files are deleted when it stops" % new

    def check(self):
        nodes = self.params["nodes"].items()
        problems = [{"node": node, "text": text} for node, text in self.unusable()]
        for node, planned in nodes:
            problems += [{"node": node, "text": text, "directory": old} for old, text in self.departures(node, planned)]
        return {"problems": problems, "lost": [node for node, planned in nodes if self.has_lost_all(node, planned)]}

    def prepare(self, is_dry_run):
        """An empty directory shows later that its node has never started, whereas a missing one may have had data."""
        planned = [new for directories in self.params["nodes"].values() for new in directories]
        missing = [os.path.realpath(new) for new in planned if state_of(new) == "missing"]
        for path in [] if is_dry_run else missing:
            os.makedirs(path, 0o750)
            shutil.chown(path, "naru", "naru")
        kept = {old: self.record[old] for old in self.installed() if old in self.record}
        return self.save(dict(kept, **{new: self.place_of(new) for new in planned}), is_dry_run) or bool(missing)

    def save(self, record, is_dry_run):
        # The entries of former directories are harmless, and removing them alone would count as a change.
        if all(self.record.get(directory, False) == place for directory, place in record.items()):
            return False
        if not is_dry_run:
            with open(self.record_file + ".new", "w") as file:
                json.dump(record, file, indent=2)
                file.flush()
                os.fsync(file.fileno())
            os.rename(self.record_file + ".new", self.record_file)
        return True


def main():
    module = AnsibleModule(
        argument_spec={
            "action": {"type": "str", "choices": ["check", "prepare", "forget"], "default": "check"},
            "nodes": {"type": "dict", "default": {}},
            "give_up": {"type": "list", "elements": "str", "default": []},
            "unmounted": {"type": "dict", "default": {}},
            "is_restoring": {"type": "bool", "default": False},
            "root": {"type": "str", "default": "/"},
        },
        supports_check_mode=True,
    )
    host = Host(module.params)
    if module.params["action"] == "prepare":
        module.exit_json(changed=host.prepare(module.check_mode))
    if module.params["action"] == "forget":
        deleted = [old for old in host.installed() if state_of(old) == "missing"]
        module.exit_json(changed=host.save(dict(host.record, **dict.fromkeys(deleted)), module.check_mode))
    module.exit_json(changed=False, **host.check())


if __name__ == "__main__":
    main()
