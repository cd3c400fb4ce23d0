"""Returns the password in a file. A missing file is created with a random password, except in a run with --check."""
import os

from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase


class LookupModule(LookupBase):
    def run(self, terms, variables=None, **kwargs):
        [path] = terms
        if variables["ansible_check_mode"] and not os.path.exists(self._loader.path_dwim(path)):
            path = os.devnull
        password = lookup_loader.get("ansible.builtin.password", loader=self._loader, templar=self._templar)
        return password.run([path], variables, length=32, chars=["ascii_letters", "digits"])
