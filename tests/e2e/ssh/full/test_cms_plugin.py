"""Follow docs/plugins/cms-plugin.md with its own plugin, playbook and commands."""

import json
import shlex
import shutil
import signal
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.support.become_fixtures import BecomeSandbox, become_skip_reason
from tests.support.bench_run import DelayedLink
from tests.support.cms import PAGE, TOKEN, install_plugin, publish, serve_cms
from tests.support.command import RunningCommand
from tests.support.fleet import inventory
from tests.support.folders import read_tree, write_tree
from tests.support.pages import commands, files
from tests.support.secret_project import make_project
from tests.support.sshd import PASSWORD
from tests.support.waiting import wait_until

MB = 1_000_000
SKIP_REASON = become_skip_reason() or ("" if shutil.which("uv") else "uv is not installed")

pytestmark = pytest.mark.skipif(bool(SKIP_REASON), reason=SKIP_REASON or "-")


@pytest.fixture
def line(servers):
    link = DelayedLink(servers.isolated().port, 0)
    yield link
    link.close()


@pytest.fixture
def offline():
    """The target's own login. Its home is outside /tmp, which the sandbox mounts with noexec."""
    with TemporaryDirectory(dir="/var/tmp") as name:
        Path(name).chmod(0o755)
        yield BecomeSandbox(Path(name), "asks")


def events(outcome, kind):
    return [event for event in map(json.loads, outcome.out.splitlines()) if event["type"] == kind]


def test_apply_cancel_resume_and_bundle(servers, line, offline, folder, tmp_path):
    project, kiosk, imports = tmp_path / "project", folder / "kiosk", folder / "imports"
    project.mkdir()
    install_plugin(project)
    login = {"username": "asks", "port": line.port, "host_key_policy": "insecure"}
    hosts = inventory(servers.isolated(), ["lobby"], lobby=login)
    make_project(project, {"cms": TOKEN, "sudo": PASSWORD}, **hosts)
    films = read_tree(publish(tmp_path / "cms", films=1, megabytes=20))
    write_tree(kiosk / "films", {"old.mp4": b"old"})  # only root can write here
    imports.touch()
    imports.chmod(0o666)

    def here(text):
        places = {"/srv/kiosk": kiosk, "/media/stick": offline.folder / "stick", "$PWD": project}
        for name, place in {"https://cms.example.org": cms.url, **places}.items():
            text = text.replace(name, str(place))
        return text

    def documented(start):
        (command,) = (text for text, _ in commands(PAGE) if text.startswith(f"preflight {start}"))
        return shlex.split(here(command))[1:]

    def start(*args):
        return RunningCommand(project, args, env=cms.uv_settings)

    def run(*args):
        with start(*args) as command:
            outcome = command.end()
        assert outcome.code == 0, outcome
        return outcome

    def assert_installed():
        assert read_tree(kiosk / "films") == films
        assert (kiosk / "version").read_text() == "playlist 42\n"
        assert {path.stat().st_uid for path in kiosk.rglob("*")} == {0}

    def arrived():
        return sum(part.stat().st_size for part in kiosk.glob("films/.*/*"))

    record_import = f"__import__('pathlib').Path({str(imports)!r}).write_text(__file__)\n"
    with serve_cms(tmp_path / "cms", record_import) as cms:
        (project / "cms.yml").write_text(here(dict(files(PAGE))["cms.yml"]))
        apply = [*documented("apply cms.yml"), "--output", "json"]

        with start(*apply, "--bandwidth-limit", "1M") as command:
            command.until('"transfer_progress"')
            wait_until(lambda: arrived() > 2 * MB)
            command.send(signal.SIGINT)
            cancelled = command.end()
        assert cancelled.code == 130, cancelled
        progress = [event for event in events(cancelled, "task_progress") if "plugin" in event]
        assert [progress[-1][name] for name in ("done", "total", "unit")] == [1, 1, "videos"]
        assert {path.name for path in kiosk.glob("films/[!.]*")} == {"old.mp4"}
        assert Path(imports.read_text()).is_relative_to(project / "home/.cache/uv")

        missing, before = 20 * MB - arrived(), line.proxy.sent_bytes
        resumed = run(*apply)
        assert 0 < missing < line.proxy.sent_bytes - before < missing + MB
        assert_installed()
        assert cms.requests == ["/playlist.json", "/42/film%20%230.mp4", "/playlist.json"]
        assert TOKEN not in cancelled.out + resumed.out
        assert {event["status"] for event in events(run(*apply), "task_finished")} == {"ok"}

        run(*documented("plugin run"))
        run(*documented("stage"))

    shutil.copy(project / "key.txt", offline.folder)
    for path in (project, kiosk / "films", tmp_path / "cms"):
        shutil.rmtree(path)
    (kiosk / "version").unlink()
    offline.write("")  # gives the stick and the key to the account
    from_bundle = [*documented("apply --bundle"), "-t", "lobby"]
    outcome = offline.run(*from_bundle)
    assert outcome.code == 0, outcome
    assert_installed()

    # Without the export, the bundle's copy of the dependency finds that the CMS is gone.
    outcome = offline.run(*from_bundle, "--var", "source=")
    assert (outcome.code, "Connection refused" in outcome.out) == (1, True), outcome
    assert Path(imports.read_text()).is_relative_to(offline.folder)
    assert_installed()
