"""The expensive tests of ``../test_plugin_sharing.py``."""

from __future__ import annotations

import json
import shutil
import subprocess
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

from tests.e2e.plugins.test_plugin_sharing import HOSTS, fake_uv, with_dependency
from tests.e2e.plugins.test_plugin_sharing import project as project
from tests.support.command import environment, preflight
from tests.support.git_server import git, git_server
from tests.support.wheels import build_wheel, plugin_text, write_plugin


def messages(folder: Path, *args: str, **variables: str) -> list[str]:
    env = environment(folder, **variables)
    outcome = preflight(folder, "check", *(args or ["site.yml"]), "--output", "json", env=env)
    assert outcome.code == 0, outcome
    events = map(json.loads, outcome.out.splitlines())
    return [event["message"] for event in events if event["type"] == "task_finished"]


def test_dependencies_are_installed_once_for_all_targets(tmp_path: Path) -> None:
    with_dependency(tmp_path)
    uv = fake_uv(tmp_path, f'echo "$1" >> {tmp_path}/calls; exec {shutil.which("uv")} "$@"')
    assert messages(tmp_path, UV=uv) == ["one", "one"]
    # The first run also asks uv before it starts the plugin to learn its schema.
    assert (tmp_path / "calls").read_text().split() == ["sync", "python"] * 2
    (tmp_path / "calls").unlink()
    assert messages(tmp_path, UV=uv) == ["one", "one"]
    assert (tmp_path / "calls").read_text().split() == ["sync", "python"]
    assert preflight(tmp_path, "plugin", "lock").code == 0
    assert messages(tmp_path, "site.yml", "--processes", "2") == ["one", "one"]


def test_later_starts_need_no_index(tmp_path: Path) -> None:
    plugin = with_dependency(tmp_path)
    handler = partial(SimpleHTTPRequestHandler, directory=str(tmp_path / "wheels"))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as index:
        text = plugin.read_text().replace("../wheels", f"http://127.0.0.1:{index.server_port}/")
        first, _, rest = text.partition("\n")
        plugin.write_bytes(f"{first}\n".encode() + rest.replace("\n", "\r\n").encode())
        Thread(target=index.serve_forever, args=[0.01]).start()
        try:
            assert preflight(tmp_path, "plugin", "fetch").code == 0
        finally:
            index.shutdown()
    assert messages(tmp_path) == ["one", "one"]


def test_lock_file_of_uv_keeps_the_version(tmp_path: Path) -> None:
    plugin = with_dependency(tmp_path)
    lock = ["uv", "lock", "--script", plugin]
    subprocess.run(lock, env=environment(tmp_path), check=True, capture_output=True)
    build_wheel(tmp_path / "wheels", "museum", {"museum.py": "TEXT = 'two'"}, version="2.0")
    assert messages(tmp_path) == ["one", "one"]
    listed = preflight(tmp_path, "plugin", "list")
    assert (listed.code, listed.err) == (0, "")


def test_project_plugin_is_found_from_another_folder(tmp_path: Path) -> None:
    write_plugin(tmp_path / "plugins", "cms", "'project'")
    rooms = tmp_path / "rooms"
    rooms.mkdir()
    assert messages(rooms, "../site.yml") == ["project", "project"]
    assert "ready" in preflight(rooms, "plugin", "list").out
    (rooms / "plugins").symlink_to("../plugins")
    assert messages(rooms, "../site.yml") == ["project", "project"]
    (rooms / "plugins").unlink()
    write_plugin(rooms / "new", "cms", "'requested'")
    assert messages(rooms, "../site.yml", "--plugin-dir", "new") == ["requested", "requested"]


def test_git_plugin_is_fetched_pinned_and_verified(tmp_path: Path) -> None:
    with git_server(tmp_path / "repositories") as server:
        server.configure(tmp_path / "home")
        files = {
            "cms/preflight-plugin-cms": plugin_text("cms", "util.TEXT", "import util"),
            "cms/preflight-plugin-other": "#!/bin/sh\n",
            "cms/util.py": "TEXT = 'one'",
        }
        server.commit("org/repo", files)
        repository = server.root / "org/repo.git"
        (repository / "cms/preflight-plugin-cms").chmod(0o755)
        first = server.commit("org/repo", {}, "v1")
        ref = f"{server.host}/org/repo/cms@v1"
        (tmp_path / "preflight.yml").write_text(f"{HOSTS}plugins: {{cms: '{ref}'}}\n")
        refused = preflight(tmp_path, "validate", "site.yml")
        assert (refused.code, "run preflight plugin fetch" in refused.err) == (2, True)
        assert server.requests == []

        assert messages(tmp_path) == ["one", "one"]
        lock = json.loads((tmp_path / "preflight.lock").read_text())
        assert lock["plugins"][ref]["sha"] == first
        assert ref not in preflight(tmp_path, "action", "list").out
        server.commit("org/repo", {"cms/util.py": "TEXT = 'two'"}, "v1")
        server.requests.clear()
        assert messages(tmp_path) == ["one", "one"]
        listed = preflight(tmp_path, "plugin", "list")
        assert (listed.code, "pinned" in listed.out, "other" in listed.out) == (0, True, False)
        assert server.requests == []

        (cached,) = (tmp_path / "home/.preflight").rglob("util.py")
        cached.write_text("TEXT = 'changed'")
        assert "util.py was changed" in preflight(tmp_path, "validate", "site.yml").err
        assert messages(tmp_path) == ["one", "one"]

        updated = preflight(tmp_path, "plugin", "fetch", "--update")
        assert git(repository, "rev-parse", "HEAD") in updated.out
        assert messages(tmp_path) == ["two", "two"]
