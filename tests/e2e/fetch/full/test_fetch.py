"""The expensive tests of ``../test_fetch.py``."""

import json
import os
import random

import pytest

from tests.e2e.fetch.test_fetch import MIB, contents, copy_of, create, ssh_entry, write_inventory
from tests.e2e.fetch.test_fetch import project as project
from tests.support.command import environment, preflight
from tests.support.ssh_fixtures import folder as folder
from tests.support.ssh_fixtures import servers as servers
from tests.support.stub_programs import write_program
from tests.support.windows.timeouts import long_agent_timeouts as long_agent_timeouts


def test_copies_files_folders_and_patterns(project, folder):
    wanted = {
        "it's $(id) [1].txt": b"text",
        "saves/.hidden": b"",
        "saves/deep/Größe 1.bin": random.Random(1).randbytes(2 * MIB),
        "saves/two\nlines": b"2",
        "a/logs/-app.log": b"a",
        "b/logs/app.log": b"b",
        "b/.errors": b"e",
    }
    create(folder, {**wanted, "a/logs/app.log.1": b"old"})
    (folder / "saves/loop").symlink_to(folder)
    (folder / "current").symlink_to("b/logs/app.log")
    os.utime(folder / "b/logs/app.log", (1e9, 1e9))
    names = "it's $(id) [1].txt", "saves/", "saves/deep", "?/logs/*.log", "current", "b/.*"
    missing = "typo.log", "*.none", "no/folder"

    paths = [f"{folder}/{name}" for name in (*missing, *names)]
    done = preflight(project, "fetch", "-t", "there", "--output", "json", *paths)

    (result,) = json.loads(done.out)["targets"]
    error = (
        "no such file or folder; check the path, for example by running ls with 'preflight exec'"
    )
    assert result["errors"] == [f"{folder}/{name}: {error}" for name in missing]
    assert done.code == 1
    assert contents(copy_of(project, folder)) == {**wanted, "current": b"b"}
    assert len(result["files"]) == len(wanted) + 1
    assert copy_of(project, folder / "b/logs/app.log").stat().st_mtime == 1e9
    assert (project / "fetched").stat().st_mode & 0o077 == 0
    assert (project / "fetched/.gitignore").read_text() == "*\n"


def test_a_copy_is_private_unless_its_original_is_public_and_its_folder_is_closed(project, folder):
    create(folder, {"film.mp4": b"film", "wifi.key": b"key"})
    (folder / "film.mp4").chmod(0o644)
    (folder / "wifi.key").chmod(0o604)  # closed to its group, and yet open to any login of a test
    (project / "open").mkdir()
    (project / "open").chmod(0o755)
    modes = {}
    for name in ("fetched", "open"):
        assert preflight(project, "fetch", "-t", "there", "--dir", name, f"{folder}/*.*").code == 0
        copies = sorted((project / name / "there").rglob("*.[mk][pe][4y]"))
        modes[name] = [path.stat().st_mode & 0o777 for path in copies]
    has_modes = "winrm" not in (project / "preflight.yml").read_text()
    assert modes == {"fetched": [0o644 if has_modes else 0o600, 0o600], "open": [0o600, 0o600]}


def test_failure_concerns_one_target_and_keeps_its_earlier_copy(servers, folder, tmp_path):
    server = servers.isolated()
    hosts = [ssh_entry(server, name, name=name) for name in ("root", "free")]
    write_inventory(tmp_path, *hosts, ssh_entry(server, name="off", port=1))
    files = {"app.log": b"new", "closed/logs/a.log": b"a"}
    create(folder, files)
    (folder / "app.log").chmod(0o600)
    (folder / "closed").chmod(0o700)
    create(copy_of(tmp_path, folder, "free"), {"app.log": b"earlier"})
    names = "app.log", "closed", "closed/logs/a.log", "closed/*", "c*/logs/a.log"
    paths = [f"{folder}/{name}" for name in names]

    done = preflight(tmp_path, "fetch", "-t", "all", *paths)
    assert done.code == 1
    assert done.out.count("Permission denied") == len(paths)
    assert "off   FAILED" in done.out
    assert "add --become" in done.err
    assert contents(copy_of(tmp_path, folder, "root")) == files
    assert contents(copy_of(tmp_path, folder, "free")) == {"app.log": b"earlier"}

    assert preflight(tmp_path, "fetch", "-t", "free", "--become", *paths).code == 0
    assert contents(copy_of(tmp_path, folder, "free")) == files


def fetch_with_program(tmp_path, folder, name, script):
    write_inventory(tmp_path, {"name": "there", "transport": "local"})
    write_program(folder / name, script)
    env = environment(tmp_path, PATH=f"{folder}:/usr/bin:/bin")
    return preflight(tmp_path, "fetch", "-t", "there", f"{folder}/logs", env=env)


def test_target_needs_no_stat(folder, tmp_path):
    wanted = {"a *.log": b"a" * 2 * MIB, "old/two\nlines": b""}
    create(folder / "logs", wanted)
    os.utime(folder / "logs/a *.log", (1e9, 1e9))
    assert fetch_with_program(tmp_path, folder, "stat", "exit 127").code == 0
    assert contents(copy_of(tmp_path, folder / "logs")) == wanted
    assert copy_of(tmp_path, folder / "logs/a *.log").stat().st_mtime == 1e9


@pytest.mark.parametrize(
    ("name", "script"), [("find", "exit 137"), ("find", "echo bad >&2; exit 1"), ("stat", "echo ?")]
)
def test_failed_listing_is_no_empty_folder(folder, tmp_path, name, script):
    create(folder, {"logs/app.log": b"log"})
    done = fetch_with_program(tmp_path, folder, name, script)
    assert done.code == 1
    assert "has no files" not in done.out
