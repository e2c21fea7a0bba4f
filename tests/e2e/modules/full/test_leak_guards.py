"""The expensive tests of ``../test_leak_guards.py``."""

import os
import re
import subprocess

import pytest

from tests.e2e.modules.test_leak_guards import (
    SECRET,
    apply_bundle,
    copy,
    is_refused,
    run,
    track,
    write,
)
from tests.e2e.modules.test_leak_guards import out as out
from tests.e2e.modules.test_leak_guards import server as server
from tests.support.command import preflight


@pytest.mark.parametrize("command", ["check", "apply"])
def test_secret_is_written_where_it_stays_private(tmp_path, out, command):
    write(out / "closed", "old", 0o600)
    tasks = [
        {"directory": {"path": f"{out}/own", "mode": "0700"}},
        {"file": {"dest": f"{out}/own/a", "content": "{{ pw }}"}},
        {"file": {"dest": f"{out}/closed", "content": "{{ pw }}"}},
        {"file": {"dest": f"{out}/meant", "content": "{{ pw }}", "mode": "0644"}},
        {"file": {"dest": f"{out}/chosen", "content": "{{ 'on' if pw else 'off' }}"}},
        {"file_line": {"path": f"{out}/own/b", "line": "{{ pw }}", "create": True}},
    ]
    done = run(tmp_path, tasks, SECRET, command=command)
    assert done.code == 0, done.out
    assert (out / "own/a").exists() == (command == "apply")


@pytest.mark.parametrize("module", ["file", "sync"])
def test_private_source_is_copied_only_into_a_private_folder_or_from_git(tmp_path, out, module):
    write(tmp_path / "conf/wifi.key", "KEY", 0o600)
    assert is_refused(run(tmp_path, copy(module, out)), "private_source")
    assert not [*out.iterdir()]
    (out / "own").mkdir(mode=0o700)
    assert run(tmp_path, copy(module, out / "own")).code == 0
    track(tmp_path, "conf")
    assert run(tmp_path, copy(module, out)).code == 0
    assert (out / "copy").exists()


@pytest.mark.parametrize(
    ("module", "mode", "is_tracked"),
    [("file", 0o600, False), ("sync", 0o600, False), ("file", 0o600, True), ("sync", 0o644, False)],
)
def test_bundle_knows_which_sources_were_private(tmp_path, out, module, mode, is_tracked):
    write(tmp_path / "conf/wifi.key", "KEY", mode)
    if is_tracked:
        track(tmp_path, "conf")
    assert run(tmp_path, copy(module, out), command="stage").code == 0
    (bundle,) = tmp_path.glob("dist/bundles/*.zip")
    umask = os.umask(0o077)
    try:
        done = preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "a")
    finally:
        os.umask(umask)
    is_private = mode == 0o600 and not is_tracked
    assert is_refused(done, "private_source") == is_private, done
    assert (out / "copy").exists() != is_private


@pytest.mark.parametrize("module", ["file", "sync"])
@pytest.mark.parametrize(
    ("name", "other", "other_mode", "is_private"),
    [
        (".env", "conf/page", 0o644, True),
        (".aws/config", "README", 0o644, True),
        (".env", "conf/page", 0o600, False),
        ("notes", "conf/page", 0o644, False),
    ],
)
def test_tracked_dotfile_is_private_among_public_files(
    tmp_path, out, module, name, other, other_mode, is_private
):
    (tmp_path / "conf").mkdir()
    write(tmp_path / "conf" / name, "PASSWORD=1", 0o600)
    write(tmp_path / other, "text", other_mode)
    track(tmp_path, "conf", other)
    tasks = [{module: {"src": "conf" if module == "sync" else f"conf/{name}", "dest": f"{out}/a"}}]
    start = apply_bundle if name == ".aws/config" else run
    assert is_refused(start(tmp_path, tasks), "private_source") == is_private
    assert (out / "a").exists() != is_private


def make_key(path):
    path.parent.mkdir(exist_ok=True)
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path], check=True)


@pytest.mark.parametrize("start", [run, apply_bundle])
@pytest.mark.parametrize("module", ["file", "sync"])
def test_committed_key_does_not_replace_a_public_file(tmp_path, out, module, start):
    make_key(tmp_path / "conf/wifi.key")
    (tmp_path / "conf/wifi.key").chmod(0o644)
    track(tmp_path, "conf")
    public = out / ("copy" if module == "file" else "copy/wifi.key")
    write(public, "placeholder", 0o644)
    done = start(tmp_path, copy(module, out))
    assert is_refused(done, "private_source")
    assert 'mode: "0600"' in done.out
    assert not re.search("PRIVATE KEY|0644|rX", done.out + done.err)
    assert public.read_text() == "placeholder"


@pytest.mark.parametrize("module", ["file", "sync"])
def test_advised_mode_keeps_a_script_executable(tmp_path, out, module):
    write(tmp_path / "conf/wifi.key", "#!/bin/sh", 0o700)
    (task,) = copy(module, out)
    task[module]["mode"] = re.findall(r'mode: "(.*?)"', run(tmp_path, [task]).out)[-1]
    assert run(tmp_path, [task]).code == 0
    (script,) = (path for path in out.rglob("*") if path.is_file())
    assert script.stat().st_mode & 0o777 == 0o755


@pytest.mark.parametrize("via", ["target", "controller"])
def test_web_page_is_not_kept_as_a_download(tmp_path, out, server, via):
    def download(path, **keys):
        params = {"url": server + path, "dest": f"{out}/a.json", "via": via}
        return run(tmp_path, [{"download": params, **keys}])

    assert is_refused(download("/login"), "download_is_web_page")
    assert not [*out.iterdir()]
    assert download("/data").code == 0
    assert (out / "a.json").read_text() == "{}"


@pytest.mark.parametrize(
    ("path", "name", "mode"), [("/login", "kubectl", "0755"), ("/bare/login", "tool.zip", "0644")]
)
def test_web_page_does_not_replace_a_program_or_an_archive(tmp_path, out, server, path, name, mode):
    (out / name).write_text("good")
    params = {"url": server + path, "dest": f"{out}/{name}", "mode": mode}
    assert is_refused(run(tmp_path, [{"download": params}]), "download_is_web_page")
    assert (out / name).read_text() == "good"
