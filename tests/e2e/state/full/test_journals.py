"""The expensive tests of ``../test_journals.py``."""

import json
import shlex
import shutil
import sys

from tests.e2e.state.test_journals import clones as clones
from tests.e2e.state.test_journals import listed
from tests.support.site import sh

MAIN = "from preflight_tui.__main__ import main_headless; main_headless()"


def test_each_apply_is_listed_once_also_without_its_record_or_its_end(clones):
    ana, ben = clones
    ana.apply("--run-id", "nightly")
    shutil.rmtree(ana.folder / ".preflight")
    ana.run("changes", "--refresh")
    ana.commit("two")
    ana.apply("-t", "a", "--run-id", "nightly")
    (journal,) = (j for j in ana.machines.rglob("journal-*") if j.read_text().count("{") == 4)
    expected = [("ana", name, "Page", "changed") for name in "aab"]
    for clone in ana, ben:
        clone.run("changes", "--refresh")
        assert listed(clone) == expected

    journal.write_text("".join(journal.read_text().splitlines(keepends=True)[:-1]))
    shutil.rmtree(ben.folder / ".preflight")
    assert "end unknown" in ben.run("changes", "--refresh")


def test_a_halt_names_another_playbooks_apply_during_the_soak(clones):
    ana, ben = clones
    dark = ana.machines / "dark"
    ben.write("other.yml", json.dumps({"tasks": [{"file": {"dest": str(dark), "content": ""}}]}))
    other = shlex.join([sys.executable, "-c", MAIN, "apply", "other.yml", "-t", "a"])
    page = {"dest": f"{ana.machines}/a", "content": "new"}
    # The check after the change still passes, and then lets Ben break the machine.
    check = f"[ ! -e {dark} ] || exit 1; [ ! -e {page['dest']} ] || (cd {ben.folder}; {other})"
    ana.playbook({"file": page}, health=[sh(check)], targets=["a"])
    output = " ".join(ana.apply("--waves", "1", "--soak", "1ms", code=1).split())
    assert "meanwhile there was ana's apply of other.yml" in output
