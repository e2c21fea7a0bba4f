"""A check finds damage to each file of a kiosk, and an apply repairs it.

Some files hold state, or count only by their presence. The real 0.12.0 is the judge of which.
"""

import json
import os
from contextlib import contextmanager

import pytest

from tests.support.command import RunningCommand
from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.releases import Release
from tests.support.site import Site

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(6 * TIMEOUT_S)]

LIST_FILES = "find /etc /usr/local /var/lib -type f -path '*preflight*' -printf '.%p\\n'"


def run_today(folder, *arguments):
    """Damage to the site is an edit on the machine, which is replaced only on request."""
    with RunningCommand(folder, [*arguments, "--ignore-warning", "app_edits_saved"]) as command:
        command.finish(within_s=2 * TIMEOUT_S)
        return command.end()


@contextmanager
def kiosk(folder, preflight):
    """Yield a new kiosk's files by name, and a function that runs a check or an apply."""
    site = Site(folder / "museum")
    site.write("dist/index.html", "Welcome")
    inputs = {"site_folder": "dist", "screen_hours": ["mon-sun 00:01-23:59"]}
    site.playbook({"uses": "preflight/linux-kiosk", "with": inputs}, become=True, targets="all")

    def has_changes(verb):
        outcome = preflight(site.folder, verb, "site.yml", "--output", "json")
        assert outcome.code == 0, outcome.out[-2000:] + outcome.err
        return any(json.loads(line).get("status") == "changed" for line in outcome.out.splitlines())

    with Debian13(folder / "lab") as machine:
        machine.stand_in_for_systemd()
        write_inventory(site.folder, kiosk=machine)
        assert has_changes("apply")
        names = machine.run(LIST_FILES).splitlines()
        yield {name: machine.root / name for name in names}, has_changes


def damage(path):
    """Append to the file, so that a running script keeps its text."""
    with path.open("ab") as file:
        file.write(b"\n# damaged\n")


def test_damage_to_each_file_is_found_and_repaired(tmp_path, tmp_path_factory):
    with kiosk(tmp_path / "today", run_today) as (files, has_changes):
        found = {}
        for name, path in files.items():
            original = path.read_bytes()
            damage(path)
            if has_changes("check"):
                found[name] = original
            os.truncate(path, len(original))
        assert len(found) > 30
        assert not has_changes("check")

        for name in found:
            damage(files[name])
        assert has_changes("apply")
        assert [name for name in found if files[name].read_bytes() != found[name]] == []
        assert not has_changes("check")

    earlier = Release("0.12.0", tmp_path_factory.mktemp("release"))
    with kiosk(tmp_path / "earlier", earlier.preflight) as (files, has_changes):
        unnoticed = sorted(files.keys() - found.keys())
        for name in unnoticed:
            damage(files[name])
        assert not has_changes("check"), unnoticed
