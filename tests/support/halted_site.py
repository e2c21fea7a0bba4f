"""A project whose rollout has broken the machine ``a``, and spared ``b`` and ``c``."""

import getpass
import shutil

from tests.support.site import Site, sh

FLAGS = ["--waves", "1,1,rest", "--soak", "10ms"]
OPEN = f"a halt is open at a, where a rollout with Player stopped (applied by {getpass.getuser()})"


def halted_site(folder, *, has_record=False, old_page="home"):
    """Without the rollout's record, the project is like a colleague's checkout."""
    site = Site(folder)
    site.targets(*"abc")
    for name in "abc":
        site.write(name, "volume=4")
        site.write(f"{name}.page", old_page)
    page = {"dest": "{{ target.name }}.page", "content": "home"}
    site.playbook(
        {"name": "Page", "file": page, "tags": ["page"]},
        {"name": "Player", "file": {"dest": "{{ target.name }}", "content": "volume=bad"}},
        health=[{"name": "Plays", **sh("test -e false-alarm || ! grep -q bad {{ target.name }}")}],
        targets=["all"],
    )
    site.apply(*FLAGS, code=1)
    if not has_record:
        shutil.rmtree(folder / ".preflight")
    return site
