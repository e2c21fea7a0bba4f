"""The expensive tests of ``../test_zipapp.py``."""

import json

from tests.e2e.bundles.test_zipapp import engine as engine
from tests.e2e.bundles.test_zipapp import run


def test_runs_without_installed_packages(engine, tmp_path):
    (tmp_path / "site.yml").write_text("tasks:\n  - file: {dest: x, content: hi}\n")
    result = run(engine, tmp_path, "--no-ui", "apply", "site.yml")
    assert (result.returncode, result.stderr) == (0, "")
    assert (tmp_path / "x").read_text() == "hi"
    assert run(engine, tmp_path, "--no-ui", "apply", "site.yml").returncode == 0


def test_includes_the_manual(engine, tmp_path):
    result = run(engine, tmp_path, "help", "sudo-auth-failed")
    assert (result.returncode, result.stderr) == (0, "")
    assert "sudo rejected the password" in result.stdout
    search = run(engine, tmp_path, "help", "changing", "the", "wifi")
    assert "Connect to Wi-Fi" in search.stdout.partition("\n")[0]


def test_tasks_inherit_no_pythonpath_from_the_engine(engine, tmp_path):
    hosts = [{"name": name, "transport": "local"} for name in ("a", "b")]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    probe = {"cmd": "sh", "args": ["-c", "test -z ${PYTHONPATH+x}"]}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [{"shell": probe}]}))
    for flags in ((), ("--processes", "2")):
        result = run(engine, tmp_path, "--no-ui", "apply", "site.yml", *flags)
        assert (result.returncode, result.stderr) == (0, ""), result.stdout
