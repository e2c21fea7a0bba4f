"""The file modules on a real Debian system, over SSH and with ``become``."""

import hashlib

from tests.support.content import link, public_key, write_archive
from tests.support.vm import SHARED_VM

pytestmark = SHARED_VM

SERVER = r"""sed -n '/^\r$/q'; printf 'HTTP/1.0 200 OK\r\n\r\nfilm'"""
RULE = "curator ALL=(root) /bin/true"


def test_content_converges_and_drift_is_repaired(vm, project):
    vm.run(
        f"useradd -m curator; cat >/run/web.sh <<'END'\n{SERVER}\nEND\n"
        "systemd-run --unit web systemd-socket-activate -l 127.0.0.1:8099 -a --inetd sh /run/web.sh"
    )
    vm.wait_for("ss -Hltn sport = 8099 | grep -q .")
    write_archive(project.folder / "app.tar.gz", {"run": b"app", "start": link("run")})
    home, key, owner = "/home/curator", public_key("anna"), {"owner": "curator"}
    film = {"url": "http://127.0.0.1:8099/", "checksum": hashlib.sha256(b"film").hexdigest()}
    project.write(
        {"archive": {"src": "app.tar.gz", "dest": f"{home}/app", **owner}},
        {"symlink": {"path": f"{home}/current", "to": "app", **owner}},
        {"authorized_key": {"user": "curator", "key": key}},
        {"download": {**film, "dest": f"{home}/films/day", **owner}},
        {
            "file": {
                "dest": "/etc/sudoers.d/curator",
                "content": f"{RULE}\n",
                "mode": "0440",
                "validate": ["visudo", "-cf", "%s"],
            }
        },
    )
    project.run("check", "--save", "review.json")
    assert vm.run(f"ls {home}") == ""
    assert "5 changed" in project.run("apply", "--reviewed", "review.json")
    project.run("check", "--exit-code")
    files = "app/start films/day .ssh/authorized_keys /etc/sudoers.d/curator"
    vm.run(f"cd {home}; echo '#' | tee {files}; ln -sfn films current; chmod 777 .ssh")
    assert "5 changed" in project.run("apply")
    report = vm.run(
        f"cd {home}; cat {files}; readlink current; stat -c %a .ssh; find ! -user curator"
    )
    assert report == f"appfilm#\n{key}\n{RULE}\napp\n700"
