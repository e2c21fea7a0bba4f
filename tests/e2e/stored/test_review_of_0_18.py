"""A review that 0.18.0 or 0.19.0 saves, with a pending change of each common kind, still applies.

A review hashes the messages and diffs of checks, so rewording one would invalidate it. The real
release and today's code run in a sandbox that has its own host name, ``/etc``, crontabs and package
database.
"""

import hashlib
import json
import os
import shlex
import shutil
import subprocess

import asyncssh
import pytest

from tests.support.command import HEADLESS, environment
from tests.support.deb_archive import DebArchive, apt_skip_reason
from tests.support.isolation import is_isolated
from tests.support.private_etc import copy_etc
from tests.support.releases import Release
from tests.support.served_folder import served_folder
from tests.support.site import Site
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.skipif(
    not is_isolated() or bool(apt_skip_reason()) or not shutil.which("crontab"),
    reason="needs root for the namespaces, apt and cron",
)

SETTINGS = "# player\n[sound]\nvolume=40\nmute=no\n\n[screen]\npwd=hunter2\nwidth=1280\ndebug=yes\n"
LARGE = "".join(f"192.0.2.1 host-{number}\n" for number in range(6000))  # too large to show whole
EDITED_BY_LINE = ("added", "replaced", "removed", "regex", "block", "hidden", "loop", "twice")
JSON_SETTINGS = '{\n  "volume": 40,\n  "pwd": "hunter2",\n  "screen": {"debug": true}\n}\n'

SANDBOX = """\
set -e
mount --bind etc /etc
mount -t tmpfs tmpfs /var/spool/cron
mkdir /var/spool/cron/crontabs
hostname old-name
echo old-name >/etc/hostname
printf '127.0.0.1 localhost\\n127.0.1.1 old-name\\n' >/etc/hosts
crontab - <<END
@daily backup
@daily a # preflight: edited
@daily b # preflight: old
END
groupadd pfvideo
groupadd pfaudio
for name in pfedited pfmoved pfremoved pfkeys pfrotated pfrevoked; do
    useradd -m -d "$PWD/homes/$name" -s /bin/sh -G pfaudio "$name"
done
for name in pfrotated pfrevoked; do
    install -d -m 700 -o "$name" "homes/$name/.ssh"
    install -m 600 -o "$name" old.pub "homes/$name/.ssh/authorized_keys"
done
apt-get -qq update >/dev/null
apt-get -qq install pfold >/dev/null
echo ready
read -r _
"""


def file_tasks(out):
    return {
        "New file": {"dest": f"{out}/new/page.html", "content": "Welcome\n", "mode": "0640"},
        "Edited file": {"dest": f"{out}/edited", "content": SETTINGS.replace("40", "70")},
        "Copied file": {"dest": f"{out}/copied", "src": "videos/new.mp4", "owner": "daemon"},
        "Large file": {"dest": f"{out}/large-copy", "src": "large"},
        "File's mode": {"dest": f"{out}/private", "content": SETTINGS, "mode": "0600"},
        "Removed file": {"dest": f"{out}/old", "ensure": "absent"},
    }


def line_tasks(out):
    return {
        "Added line": {"path": f"{out}/added", "line": "loop=yes", "after": "[sound]"},
        "Replaced line": {"path": f"{out}/replaced", "line": "width=1920", "like": "width=*"},
        "Removed line": {"path": f"{out}/removed", "line": "debug=yes", "ensure": "absent"},
        "Regex": {"path": f"{out}/regex", "regex": r"volume=\d+", "replace": "volume=70"},
        "Block": {"path": f"{out}/block", "block": "[network]\nproxy=none\n"},
        "Hidden diff": {"path": f"{out}/hidden", "line": "pin=1", "show_diff": False},
        "Created by a line": {"path": f"{out}/created", "line": "first", "create": True},
        "First edit": {"path": f"{out}/twice", "line": "one=1"},
        "Second edit": {"path": f"{out}/twice", "line": "two=2"},
        "Large edit": {"path": f"{out}/large", "line": "192.0.2.2 videos", "like": "* host-3000"},
    }


def key_tasks(out):
    ini = {"values": {"sound": {"volume": 70, "loop": "yes"}}, "remove": [["screen", "debug"]]}
    nested = {"values": {"volume": 70, "screen": {"width": 1920}}, "remove": [["screen", "debug"]]}
    return {
        "INI keys": {"path": f"{out}/keys.ini", **ini},
        "JSON keys": {"path": f"{out}/keys.json", **nested},
        "Password key": {"path": f"{out}/password.json", "values": {"pwd": "sesame"}},
        "Created by a key": {"path": f"{out}/new.json", "values": {"a": [1, 2]}, "create": True},
        "First key edit": {"path": f"{out}/twice.json", "values": {"one": 1}},
        "Second key edit": {"path": f"{out}/twice.json", "values": {"two": 2}},
    }


def download_tasks(out, url):
    checksum = "sha256:" + hashlib.sha256(b"new\n").hexdigest()
    video = {"url": f"{url}/new.mp4"}
    return {
        "New download": {**video, "dest": f"{out}/fetched", "mode": "0640"},
        "Unknown download": {**video, "dest": f"{out}/unknown"},
        "Outdated download": {**video, "dest": f"{out}/outdated", "checksum": checksum},
        "Relayed download": {**video, "dest": f"{out}/relayed", "via": "controller"},
    }


def playbook_tasks(folder, url, version):
    out, homes = folder / "out", folder / "homes"
    by_module = {
        "file": file_tasks(out),
        "file_line": line_tasks(out),
        "file_key": {} if version == "0.18.0" else key_tasks(out),
        "download": download_tasks(out, url),
        "sync": {
            "New folder": {"src": "videos", "dest": f"{out}/new-videos"},
            "Mirrored folder": {"src": "videos", "dest": f"{out}/videos", "delete": True},
        },
        "symlink": {
            "New link": {"path": f"{out}/new-link", "to": "edited"},
            "Moved link": {"path": f"{out}/moved-link", "to": "edited"},
            "Removed link": {"path": f"{out}/old-link", "ensure": "absent"},
        },
        "authorized_key": {
            "First key": {"user": "pfkeys", "src": "new.pub"},
            "Only key": {"user": "pfrotated", "src": "new.pub", "exclusive": True},
            "Removed key": {"user": "pfrevoked", "src": "old.pub", "ensure": "absent"},
        },
        "cron": {
            "New job": {"name": "new", "schedule": "30 3 * * *", "job": "true"},
            "Edited job": {"name": "edited", "schedule": "@hourly", "job": "true"},
            "Removed job": {"name": "old", "ensure": "absent"},
            "Job in cron.d": {"name": "new", "schedule": "@daily", "job": "true", "file": "pf"},
        },
        "user": {
            "New account": {"name": "pfnew", "home": f"{homes}/pfnew", "groups": ["pfvideo"]},
            "Edited account": {
                "name": "pfedited",
                "shell": "/bin/bash",
                "groups": ["pfvideo"],
                "only_groups": True,
            },
            "Moved home": {"name": "pfmoved", "home": f"{homes}/moved"},
            "Removed account": {"name": "pfremoved", "ensure": "absent", "remove_home": True},
        },
        "system_package": {
            "Packages": {"packages": ["pfplayer", {"name": "pfold", "ensure": "absent"}]}
        },
        "hostname": {"Host name": {"name": "foyer"}},
    }
    tasks = [
        {"name": name, module: params}
        for module, named in by_module.items()
        for name, params in named.items()
    ]
    for name, file in {"Loop": "loop", "Large loop": "large-loop"}.items():
        params = {"path": f"{out}/{file}", "line": "{{ item }}"}
        tasks.append({"name": name, "file_line": params, "for_each": ["a=1", "mute=no", "b=2"]})
    return tasks


def write_files(site):
    """Write the project's sources, and the files in ``out`` that the tasks find on the machine."""
    for name in (*EDITED_BY_LINE, "edited", "copied", "private", "old", "unknown", "outdated"):
        site.write(f"out/{name}", SETTINGS)
    site.write("out/keys.ini", SETTINGS)
    for name in ("keys.json", "password.json", "twice.json"):
        site.write(f"out/{name}", JSON_SETTINGS)
    for name in ("large", "large-loop", "large-copy"):
        site.write(f"out/{name}", LARGE)
    site.write("large", LARGE + "192.0.2.2 videos\n")
    for name in ("moved-link", "old-link"):
        (site.folder / "out" / name).symlink_to("private")
    site.write("out/videos/old.mp4", "old\n")
    site.write("out/videos/playlist.txt", "intro.mp4\nold.mp4\n")
    site.write("videos/new.mp4", "new\n")
    site.write("videos/playlist.txt", "intro.mp4\nnew.mp4\n")
    (site.folder / "videos/now.mp4").symlink_to("new.mp4")
    for name in ("old.pub", "new.pub"):
        asyncssh.generate_private_key("ssh-ed25519").write_public_key(site.folder / name)
    (site.folder / "homes").mkdir()


class Sandbox(Site):
    """A project whose commands run in the namespaces of the process ``pid``."""

    pid: int

    def shell(self, script, code=0):
        names = ("PATH", "APT_CONFIG", "DPKG_ADMINDIR")
        env = environment(self.folder, **{name: os.environ[name] for name in names})
        command = [
            "nsenter",
            f"--target={self.pid}",
            "--mount",
            "--uts",
            "--wd",
            "sh",
            "-c",
            script,
        ]
        done = subprocess.run(
            command, env=env, input="", capture_output=True, text=True, timeout=5 * TIMEOUT_S
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def run(self, *args, code=0):
        return self.shell(shlex.join([str(HEADLESS), *args]), code)


@pytest.fixture(scope="module", params=["0.18.0", "0.19.0"])
def release(request, tmp_path_factory):
    return Release(request.param, tmp_path_factory.mktemp("release"))


@pytest.fixture
def site(tmp_path, tmp_path_factory, monkeypatch, release):
    """A sandbox with the saved review."""
    archive = DebArchive(tmp_path_factory.mktemp("archive"), monkeypatch)
    archive.publish("pfold", "1.0")
    archive.publish("pfcodec", "1.0")
    archive.publish("pfplayer", "1.0", Depends="pfcodec")
    site = Sandbox(tmp_path)
    write_files(site)
    copy_etc(tmp_path / "etc")
    command = ["unshare", "--mount", "--uts", "sh", "-c", SANDBOX]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with (
        served_folder(tmp_path / "videos") as url,
        subprocess.Popen(command, cwd=tmp_path, **pipes) as holder,
    ):
        assert holder.stdout.readline() == b"ready\n"
        site.pid = holder.pid
        site.playbook(*playbook_tasks(tmp_path, url, release.version))
        site.shell(f"{release.shell_command} check site.yml --save review.json")
        yield site


@pytest.mark.full_for("0.18.0")
def test_review_still_applies(site):
    output = site.run("apply", "--reviewed", "review.json", "--output", "json")
    events = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    results = {it["name"]: it["status"] for it in events if it["type"] == "task_finished"}
    tasks = json.loads(site.read("site.yml"))["tasks"]
    assert results == {task["name"]: "changed" for task in tasks}
    site.run("check", "site.yml", "--exit-code")
