"""Returns the password in a file. A missing file is created with a random password, except in a run with --check."""
import os

from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase


class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        [path] = terms
        file = self._loader.path_dwim(path)
        is_new = not os.path.exists(file)
        if is_new and variables["ansible_check_mode"]:
            path = os.devnull
        password = lookup_loader.get("ansible.builtin.password", loader=self._loader, templar=self._templar)
        result = password.run([path], variables, length=32, chars=["ascii_letters", "digits"])
        if is_new and path != os.devnull:
            keep_out_of_git(file)
        return result


def keep_out_of_git(file):
    folder, name = os.path.split(file)
    with open(os.path.join(folder, ".gitignore"), "a", opener=lambda at, flags: os.open(at, flags, 0o600)) as ignored:
        ignored.write(("\n" if ignored.tell() > 0 else "") + "/" + name + "\n")
