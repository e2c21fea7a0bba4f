"""With default settings, a leak or a useless change is refused, and a near miss still runs."""

import json
import os
import re
import subprocess
import tempfile
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from tests.support.command import preflight

SECRET = "--secret-var=pw=hunter2-xyzzy"


@pytest.fixture
def out():
    """A folder that every account can enter, unlike ``tmp_path``."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        os.chmod(folder, 0o755)
        yield Path(folder)


def run(folder, tasks, *args, command="apply"):
    (folder / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (folder / "p.yml").write_text(json.dumps({"name": "p", "targets": "all", "tasks": tasks}))
    return preflight(folder, command, "p.yml", *args)


def is_refused(done, name):
    return done.code != 0 and f"--ignore-warning {name}" in done.out + done.err


def write(path, text, mode):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


def track(folder, *names):
    subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
    subprocess.run(["git", "add", *names], cwd=folder, check=True)


@pytest.mark.parametrize("module", ["file", "file_line"])
def test_secret_is_not_written_to_a_public_file(tmp_path, out, module):
    params = {
        "file": {"dest": f"{out}/a", "content": "key={{ pw | b64encode }}"},
        "file_line": {"path": f"{out}/a", "line": "key={{ pw }}", "create": True},
    }
    assert is_refused(run(tmp_path, [{module: params[module]}], SECRET), "readable_secret")
    assert not [*out.iterdir()]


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


def copy(module, out):
    source = "conf/wifi.key" if module == "file" else "conf"
    return [{module: {"src": source, "dest": f"{out}/copy"}}]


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


@pytest.mark.parametrize(
    ("module", "source", "is_tracked", "umask", "is_private"),
    [
        ("sync", "conf", False, 0o022, True),
        ("sync", "conf", True, 0o022, False),
        ("sync", "conf/keys/wifi", False, 0o077, False),
        ("sync", "conf/keys", False, 0o022, True),
        ("sync", "conf/keys", True, 0o077, False),
        ("file", "conf/keys/wifi/site/key", False, 0o077, False),
    ],
)
def test_bundle_judges_a_private_folder_as_the_checkout_does(
    tmp_path, out, module, source, is_tracked, umask, is_private
):
    (tmp_path / "conf/keys/wifi").mkdir(parents=True)
    write(tmp_path / "conf/keys/wifi/site/key", "KEY", 0o644)
    (tmp_path / "conf/keys").chmod(0o700)
    if is_tracked:
        track(tmp_path, "conf")
    (out / "own").mkdir(mode=0o700)
    tasks = [*copy("sync", out / "own"), {module: {"src": source, "dest": f"{out}/copy"}}]
    assert is_refused(run(tmp_path, tasks, command="check"), "private_source") == is_private
    assert run(tmp_path, tasks, command="stage").code == 0
    (bundle,) = tmp_path.glob("dist/bundles/*.zip")
    before = os.umask(umask)
    try:
        done = preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "a")
    finally:
        os.umask(before)
    assert is_refused(done, "private_source") == is_private, done
    assert (out / "own/copy/keys/wifi/site/key").exists()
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


@contextmanager
def umask_of(umask):
    before = os.umask(umask)
    try:
        yield
    finally:
        os.umask(before)


def apply_bundle(folder, tasks):
    assert run(folder, tasks, command="stage").code == 0
    (bundle,) = folder.glob("dist/bundles/*.zip")
    with umask_of(0o022):
        return preflight(folder, "apply", "--bundle", str(bundle), "-t", "a")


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


@pytest.mark.parametrize("start", [run, apply_bundle])
@pytest.mark.parametrize(
    ("module", "name", "mode", "folder_mode", "copy_mode"),
    [
        ("sync", "start", 0o750, 0o750, 0o755),
        ("sync", "page", 0o600, 0o750, None),
        ("sync", "page", 0o640, 0o700, None),
        ("sync", ".env", 0o640, 0o750, None),
        ("file", "wifi.key", 0o640, 0o750, None),
    ],
)
def test_only_sync_takes_the_mode_of_the_umask_as_ordinary(
    tmp_path, out, start, module, name, mode, folder_mode, copy_mode
):
    write(tmp_path / "conf" / name, "text", mode)
    (tmp_path / "conf").chmod(folder_mode)
    with umask_of(0o027):
        done = start(tmp_path, copy(module, out))
    assert is_refused(done, "private_source") == (copy_mode is None), done
    modes = [path.stat().st_mode & 0o777 for path in out.rglob("*") if path.is_file()]
    assert modes == ([copy_mode] if copy_mode else [])


def test_group_readable_file_is_private_if_the_umask_does_not_explain_it(tmp_path, out):
    write(tmp_path / "conf/wifi.key", "KEY", 0o640)
    with umask_of(0o022):
        assert is_refused(run(tmp_path, copy("sync", out)), "private_source")


@pytest.mark.parametrize("module", ["file", "sync"])
def test_advised_mode_keeps_a_script_executable(tmp_path, out, module):
    write(tmp_path / "conf/wifi.key", "#!/bin/sh", 0o700)
    (task,) = copy(module, out)
    task[module]["mode"] = re.findall(r'mode: "(.*?)"', run(tmp_path, [task]).out)[-1]
    assert run(tmp_path, [task]).code == 0
    (script,) = (path for path in out.rglob("*") if path.is_file())
    assert script.stat().st_mode & 0o777 == 0o755


@pytest.fixture
def server():
    """Calls everything a web page, except under ``/bare``. Only ``/login`` is one."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            if not self.path.startswith("/bare"):
                self.send_header("Content-Type", "text/html")
            self.end_headers()
            bodies = {"/login": b"\n<!DOCTYPE html>Log in", "/empty": b""}
            self.wfile.write(bodies.get(self.path.removeprefix("/bare"), b"{}"))

    with HTTPServer(("127.0.0.1", 0), Handler) as web:
        threading.Thread(target=web.serve_forever, args=(0.01,), daemon=True).start()
        yield f"http://127.0.0.1:{web.server_port}"
        web.shutdown()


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


def test_web_page_is_kept_under_a_name_that_a_page_may_have(tmp_path, out, server):
    names = ["index.html.new", "header.inc", "example.org", "welcome"]
    task = {"download": {"url": f"{server}/login", "dest": f"{out}/{{{{ item }}}}"}}
    done = run(tmp_path, [task | {"for_each": names}])
    assert (done.code, "[download_is_web_page]" in done.out + done.err) == (0, True)
    assert all("Log in" in (out / name).read_text() for name in names)


@pytest.mark.parametrize("via", ["target", "controller"])
def test_empty_answer_is_kept_only_with_the_advised_checksum(tmp_path, out, server, via):
    def download(path, **more):
        params = {"url": server + path, "dest": f"{out}/a.json", "via": via}
        return run(tmp_path, [{"download": params | more}])

    assert download("/data").code == 0
    done = download("/empty")
    assert is_refused(done, "empty_download")
    assert [path.read_text() for path in out.iterdir()] == ["{}"]
    checksum = re.search(r"checksum:\s+(\w{64})", done.out + done.err)[1]
    assert download("/empty", checksum=checksum).code == 0
    assert [path.read_text() for path in out.iterdir()] == [""]


def test_wildcard_is_refused_and_never_expanded(tmp_path, out):
    (out / "a.log").touch()

    def remove(name):
        return run(tmp_path, [{"file": {"dest": f"{out}/{name}", "ensure": "absent"}}])

    assert is_refused(remove("*.log"), "literal_wildcard")
    assert (out / "a.log").exists()
    assert remove("{{ 'a' *\n 1 }}.log").code == 0
    assert not (out / "a.log").exists()


def test_folder_that_its_owner_cannot_enter_is_refused(tmp_path, out):
    def create(mode):
        return run(tmp_path, [{"directory": {"path": f"{out}/a", "mode": mode}}])

    assert is_refused(create("0644"), "folder_not_searchable")
    assert not (out / "a").exists()
    assert 'write "0755"' in create("0644").err
    assert create("0755").code == 0
    assert (out / "a").stat().st_mode & 0o777 == 0o755
    done = create("0744")
    assert (done.code, "[folder_not_searchable]" in done.out + done.err) == (0, True)


def test_only_stage_refuses_a_plaintext_password(tmp_path, out):
    tasks = [{"file": {"dest": f"{out}/a", "content": "{{ token }}"}}]
    assert is_refused(
        run(tmp_path, tasks, "-e", "token=abc", command="stage"), "plaintext_password"
    )
    assert not [*tmp_path.glob("dist/bundles/*")]
    assert run(tmp_path, tasks, "-e", "token=abc").code == 0
    flag = "--allow-plaintext-secrets-in-bundle"
    assert run(tmp_path, tasks, "-e", "token=abc", flag, command="stage").code == 0
