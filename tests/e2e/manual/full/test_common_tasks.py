"""The expensive tests of ``../test_common_tasks.py``."""

from __future__ import annotations

import hashlib
import os
import re
import shlex
import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from tests.e2e.manual.test_common_tasks import (
    GUIDE,
    assert_nothing_to_do,
    section_blocks,
    write_example,
)
from tests.e2e.manual.test_common_tasks import site as site
from tests.support.command import HEADLESS
from tests.support.content import write_archive
from tests.support.site import Site
from tests.support.tools import needs_program
from tests.support.user_systemd import user_systemd

SETTINGS = "srv/player/player.conf"

needs_root = pytest.mark.skipif(os.getuid() != 0, reason="the example uses become")


def section_commands(topic: str) -> list[list[str]]:
    """Return the arguments of each preflight command in a section."""
    lines = "".join(section_blocks(topic, "sh")).splitlines()
    return [shlex.split(line.removeprefix("preflight ")) for line in lines]


@pytest.fixture
def server_url(tmp_path: Path) -> Iterator[str]:
    """The URL of a web server for the folder ``www``."""
    (tmp_path / "www").mkdir()
    handler = partial(SimpleHTTPRequestHandler, directory=str(tmp_path / "www"))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def test_dry_run_shows_the_diff_and_changes_nothing(site: Site) -> None:
    write_example(site, "dry run")
    site.write(SETTINGS, "volume=30\n")
    (dry_run,) = section_commands("dry run")

    assert "+volume=70" in site.run(*dry_run)
    site.run(*dry_run, "--exit-code", code=4)
    assert site.read(SETTINGS) == "volume=30\n"


def test_tags_select_or_skip_one_task(site: Site) -> None:
    write_example(site, "by its tag")
    only_tagged, all_but_tagged = section_commands("by its tag")
    welcome = site.folder / "srv/player/welcome.txt"

    site.run(*only_tagged)
    assert (welcome.read_text(), site.read(SETTINGS)) == ("Welcome\n", None)

    welcome.unlink()
    site.run(*all_but_tagged)
    assert (welcome.exists(), site.read(SETTINGS)) == (False, "volume=70\n")


def test_ignored_error_does_not_stop_the_next_task(site: Site) -> None:
    write_example(site, "Ignore an error")

    assert "1 ignored" in site.apply()
    assert site.read(SETTINGS) == "volume=70\n"


@needs_root
@needs_program("systemd-analyze")
def test_service_restarts_only_after_its_file_has_changed(site: Site) -> None:
    """preflight runs as a unit of a private systemd, which it takes for the system's manager."""
    write_example(site, "Restart a service")
    site.write("units/player.service", "[Service]\nExecStart=sleep infinity\n")
    site.write(
        "units/apply.service",
        f"""
        [Service]
        Type=oneshot
        WorkingDirectory={site.folder}
        StandardOutput=file:{site.folder}/apply.log
        ExecStartPre=ln -sf /run/user/0/systemd/private /run/systemd/private
        ExecStart={HEADLESS} apply site.yml
        """,
    )

    with user_systemd(site.folder / "units") as systemctl:

        def apply_restarts_player() -> bool:
            before = systemctl("show", "--property=InvocationID", "player")
            systemctl("start", "apply")
            assert systemctl("is-active", "apply") == "inactive", site.read("apply.log")
            assert systemctl("is-active", "player") == "active"
            return systemctl("show", "--property=InvocationID", "player") != before

        systemctl("start", "player")
        assert apply_restarts_player()
        assert site.read(SETTINGS) == "volume=70\n"
        assert not apply_restarts_player()


@pytest.mark.parametrize(("has_licence", "trial"), [(False, "trial=yes\n"), (True, None)])
def test_task_depends_on_whether_a_file_exists(
    site: Site, has_licence: bool, trial: str | None
) -> None:
    write_example(site, "whether a file exists")
    if has_licence:
        site.write("srv/player/licence.key", "key")

    site.apply()
    assert site.read("srv/player/trial.conf") == trial


def test_setting_is_changed_and_the_others_stay(site: Site) -> None:
    write_example(site, "Change a setting")
    file = site.write("srv/player/settings.json", '{"volume": 30, "loop": true}')

    site.apply()
    assert file.read_text() == '{"volume": 70, "loop": true, "screen": {"width": 1920}}'
    assert_nothing_to_do(site)


def test_line_is_appended_once(site: Site) -> None:
    write_example(site, "Append a line")
    playlist = site.write("srv/player/playlist.m3u", "intro.mp4\n")

    site.apply()
    assert playlist.read_text() == "intro.mp4\ncredits.mp4\n"
    assert_nothing_to_do(site)


def test_file_is_renamed_once(site: Site) -> None:
    write_example(site, "Rename")
    site.apply(code=1)  # neither file exists
    old_file = site.write("srv/player/intro.mp4", "video")

    site.apply()
    assert (old_file.exists(), site.read("srv/player/welcome.mp4")) == (False, "video")
    assert_nothing_to_do(site)


@pytest.mark.parametrize("command", ["check", "apply"])
def test_variable_is_printed(site: Site, command: str) -> None:
    write_example(site, "Print a variable")

    output = site.run(command, "site.yml")
    assert re.search(r"volume ?[:=] 70", output), output
    assert "here plays at volume 70" in output


def test_command_gets_its_environment_variable(site: Site) -> None:
    write_example(site, "environment variable")

    assert " JST " in site.apply()


@needs_root
def test_permanent_environment_variable_replaces_the_old_value(site: Site) -> None:
    write_example(site, "environment variable", 1)
    site.write("etc/environment", "EXHIBIT=fossils\nLANG=C\n")

    site.apply()
    assert site.read("etc/environment") == "EXHIBIT=minerals\nLANG=C\n"
    assert_nothing_to_do(site)


@needs_program("curl")
def test_archive_is_downloaded_and_unpacked(site: Site, server_url: str) -> None:
    archive = site.folder / "www/player-2.4.zip"
    write_archive(archive, {"player-2.4/start.sh": b"play\n"})
    checksum = hashlib.sha256(archive.read_bytes()).hexdigest()
    write_example(site, "Download")
    (documented_checksum,) = re.findall(r"sha256:(\w+)", GUIDE)
    site.edit("site.yml", documented_checksum, checksum)
    site.edit("site.yml", "https://example.org", server_url)

    site.apply()
    assert site.read("srv/player/start.sh") == "play\n"
    assert_nothing_to_do(site)


def test_script_runs_until_its_file_exists(site: Site) -> None:
    write_example(site, "shell script")
    site.write("srv/player/videos/day.mp4", "video")

    site.apply()
    assert site.read("srv/player/playlist") == "day.mp4\n"
    assert_nothing_to_do(site)


def test_staging_and_production_are_applied_separately(site: Site) -> None:
    inventory = section_blocks("staging", "yaml")[0]
    local_inventory, hosts = re.subn(r"address: \S+ username: admin", "transport: local", inventory)
    assert hosts == inventory.count("address:")
    site.write("preflight.yml", local_inventory)
    write_example(site, "staging", 1)
    site.edit("site.yml", f"{site.folder}/srv/player/server.conf", f'"{site.folder}/TARGET.conf"')
    site.edit("site.yml", "TARGET.conf", "{{ target.name }}.conf")
    to_staging, to_production = section_commands("staging")

    site.run(*to_staging)
    assert site.read("test-bench.conf") == "server=staging.example.org\n"
    assert site.read("lobby.conf") is None

    site.edit("site.yml", "tasks:", "targets: staging\ntasks:")
    site.run(*to_production, code=2)
    assert site.read("lobby.conf") is None

    site.edit("site.yml", "targets: staging\n", "")
    site.run(*to_production)
    assert site.read("lobby.conf") == "server=www.example.org\n"
    assert site.read("test-bench.conf") == "server=staging.example.org\n"


def test_controller_lists_its_players(site: Site) -> None:
    inventory = section_blocks("groups and hostvars", "yaml")[0]
    inventory = inventory.replace("address: 192.0.2.5, username: admin", "transport: local")
    site.write("preflight.yml", re.sub(r"192\.0\.2\.\d+", "127.0.0.1", inventory))
    site.write("players.j2", section_blocks("groups and hostvars", "text")[0])
    write_example(site, "groups and hostvars", 1)
    site.apply("-t", "desk")
    assert site.read("srv/show/players.conf") == "north 127.0.0.1:7000\nsouth 127.0.0.1:7001\n"
    site.run("check", "site.yml", "--exit-code", "-t", "desk")
