"""The expensive tests of ``../test_everyday_cost.py``."""

import json

from tests.e2e.ssh.test_everyday_cost import pytestmark as pytestmark
from tests.support.bench_run import Usage
from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.releases import Release
from tests.support.sshd import sshd


def small_tasks(folder):
    """Return four each of folders, files, templates, lines in one file, and commands."""
    folder.mkdir()
    folder.chmod(0o777)
    for number in range(4):
        own = folder / str(number)
        yield {"directory": {"path": str(own), "mode": "0755"}}
        yield {"file": {"dest": f"{own}/file", "content": "x", "mode": "0644"}}
        yield {"file": {"dest": f"{own}/rendered", "content_template": "name.j2"}}
        yield {"file_line": {"path": f"{folder}/conf", "line": f"key{number}=1"}}
        yield {"shell": {"cmd": "touch", "args": [f"{own}/made"], "creates": f"{own}/made"}}


def test_first_apply_of_small_tasks(folder, tmp_path_factory):
    release = Release("0.17.0", tmp_path_factory.mktemp("release"))
    counts = {}
    with sshd() as server:
        for name, run in ("old", release.preflight), ("new", preflight):
            site = tmp_path_factory.mktemp(name)
            (site / "preflight.yml").write_text(json.dumps(inventory(server, [name])))
            (site / "site.yml").write_text(json.dumps({"tasks": list(small_tasks(folder / name))}))
            (site / "name.j2").write_text("{{ target.name }}")
            before = Usage.of(server)
            assert run(site, "apply", "site.yml").code == 0
            counts[name] = Usage.of(server).since(before).processes
    print(counts)
    assert 0 < counts["new"] <= 0.8 * counts["old"]  # with room for the heartbeats of a slow run
