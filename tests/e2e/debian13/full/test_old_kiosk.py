"""Today's code takes over a kiosk that a real earlier release has set up."""

import json

import pytest
from PIL import Image

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.history.target_history import summarize_runs
from preflight.records.run_folders import list_runs
from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.kiosk_site import Site
from tests.support.readme import run
from tests.support.releases import Release

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

INPUTS = {"url": "http://127.0.0.1:8080", "username": "guest", "forget_visitors": True}


def write_playbook(folder, **inputs):
    tasks = [{"uses": "preflight/linux-kiosk", "with": inputs}]
    (folder / "site.yml").write_text(json.dumps({"become": True, "tasks": tasks}))


@pytest.fixture(
    params=[
        "0.11.0",
        "0.12.0",
        "0.13.0",
        "0.14.0",
        "0.15.0",
        "0.16.0",
        "0.17.0",
        "0.18.0",
        "0.19.0",
    ]
)
def old_kiosk(request, tmp_path, tmp_path_factory):
    with Debian13(tmp_path / "first") as machine, Site(machine, 8080) as site:
        machine.stand_in_for_systemd()
        machine.run("touch /run/before")
        write_inventory(tmp_path, first=machine)
        write_playbook(tmp_path, **INPUTS)
        old = Release(request.param, tmp_path_factory.mktemp("release"))
        outcome = old.preflight(tmp_path, "apply", "site.yml")
        assert outcome.code == 0, outcome
        site.wait_for_page()
        yield machine, site


def test_one_apply_upgrades_it(tmp_path, old_kiosk):
    machine, site = old_kiosk
    write_playbook(tmp_path, **INPUTS | {"url": "http://127.0.0.1:8080/a"})
    run(tmp_path, "preflight apply site.yml")
    site.wait_for_page("1/a")
    assert machine.run("pgrep -cx -U guest labwc") == "1"
    run(tmp_path, "preflight check site.yml --exit-code")


def test_it_is_removed_without_an_upgrade(tmp_path, old_kiosk):
    machine, _ = old_kiosk
    write_playbook(tmp_path, state="absent")
    run(tmp_path, "preflight apply site.yml")
    machine.run("test ! -e /etc/preflight/kiosk && ! pgrep -x labwc")
    folders = "/etc/systemd/s* /etc/xdg /etc/X11 /etc/sysctl.d /etc/chromium/policies"
    assert machine.run(f"find {folders} -newer /run/before ! -type d") == ""


def test_launcher_alone_and_then_the_player_take_the_upgrade(tmp_path, tmp_path_factory):
    """An app's own playbook brings today's launcher to a kiosk whose files are still 0.14.0's."""
    kiosk = {"uses": "preflight/linux-kiosk", "with": {"media_folder": "media"}}
    inputs = {"name": "clock", "username": "kiosk", "command": "sleep", "args": ["86400"]}
    app = {"uses": "preflight/linux-app", "with": inputs}
    for name, tasks in (("site.yml", [kiosk, app]), ("app.yml", [app])):
        (tmp_path / name).write_text(json.dumps({"become": True, "tasks": tasks}))
    (tmp_path / "media").mkdir()
    Image.new("RGB", (64, 36), "green").save(tmp_path / "media/a.png")
    part = (BUILTIN_FOLDERS[1] / "linux-desktop/preflight-app/10-kiosk.sh").read_text()

    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        write_inventory(tmp_path, first=machine)
        old = Release("0.14.0", tmp_path_factory.mktemp("release"))
        outcome = old.preflight(tmp_path, "apply", "site.yml")
        assert outcome.code == 0, outcome
        machine.run("preflight-app health")
        running = machine.run("pgrep -x mpv; pgrep -xf 'sleep 86400'")

        run(tmp_path, "preflight apply app.yml")
        run(tmp_path, "preflight check app.yml --exit-code")
        machine.run("grep -q is_kiosk_app /usr/local/bin/preflight-app")
        assert machine.run("pgrep -x mpv; pgrep -xf 'sleep 86400'") == running
        assert "resolution: 1280x720" in machine.run("preflight-app status")
        assert "gnome-control-center" in machine.run(f"{part}kiosk_hides_paths; echo $hidden")
        for name, code in (("player", 0), ("clock", 1)):
            script = f"{part}app=/etc/preflight/apps/{name}; is_kiosk_app"
            assert machine.try_run(script).returncode == code

        run(tmp_path, "preflight apply site.yml")
        machine.run("preflight-app health")
        run(tmp_path, "preflight check site.yml --exit-code")


def test_list_of_folders_from_0_15_is_upgraded_in_place(tmp_path, tmp_path_factory):
    for name in ("town/a.png", "branch/b [mo-su 2min].png"):
        (tmp_path / name).parent.mkdir()
        Image.new("RGB", (64, 36), "green").save(tmp_path / name)
    (tmp_path / "branch/damaged.png").write_text("x")
    write_playbook(tmp_path, media_folder=["town", "branch"], slideshow=True)
    list_files = "cd /var/lib/preflight-kiosk/media && find * -type f -printf '%p %i\\n' | sort"

    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        write_inventory(tmp_path, first=machine)
        config_file = tmp_path / "preflight.yml"
        config = json.loads(config_file.read_text()) | {"warnings": {"media_unplayable": "error"}}
        config_file.write_text(json.dumps(config))
        old = Release("0.15.0", tmp_path_factory.mktemp("release"))
        outcome = old.preflight(tmp_path, "apply", "site.yml")
        assert outcome.code == 1, outcome
        files_with_inodes = machine.run(list_files)
        paths = [line.rpartition(" ")[0] for line in files_with_inodes.splitlines()]
        assert paths == ["1-town/a.png", "2-branch/b [mo-su 2min].png"]
        assert "CANNOT SHOW:\n  branch/damaged.png\n" in run(tmp_path, "preflight slides")

        (tmp_path / "branch/damaged.png").unlink()
        run(tmp_path, "preflight apply site.yml")
        assert machine.run(list_files) == files_with_inodes
        machine.run("preflight-app health")
        run(tmp_path, "preflight check site.yml --exit-code")


def test_earlier_version_that_0_16_recorded_is_still_listed(tmp_path, tmp_path_factory):
    (tmp_path / "films").mkdir()
    Image.new("RGB", (64, 36), "green").save(tmp_path / "films/a.png")
    write_playbook(tmp_path, media_folder="films", slideshow=True)

    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        write_inventory(tmp_path, first=machine)
        config_file = tmp_path / "preflight.yml"
        config = json.loads(config_file.read_text()) | {"warnings": {"media_unplayable": "error"}}
        config_file.write_text(json.dumps(config))
        old = Release("0.16.0", tmp_path_factory.mktemp("release"))
        outcome = old.preflight(tmp_path, "apply", "site.yml")
        assert outcome.code == 0, outcome
        (tmp_path / "films/a.png").write_text("x")
        Image.new("RGB", (64, 36), "red").save(tmp_path / "films/b.png")
        outcome = old.preflight(tmp_path, "apply", "site.yml")
        assert outcome.code == 1, outcome

    history = summarize_runs(tmp_path, list_runs(tmp_path))["first"]
    evidence = history.read_ledger().evidence.values()
    assert [entry.has_earlier_version for entry in evidence if entry.rejected] == [{"a.png": True}]
