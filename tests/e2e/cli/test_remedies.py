"""What a message advises or concludes fits its cause."""

import shlex
import shutil
import subprocess

import pytest

from preflight.interfaces.sudo import INSTALL_SUDO


@pytest.mark.skipif(not shutil.which("apt-get"), reason="needs apt")
def test_command_that_installs_sudo_first_drops_the_dvd(tmp_path):
    sources = tmp_path / "sources.list"
    sources.write_text(
        "deb cdrom:[Debian GNU/Linux 13 DVD]/ trixie main\n"
        "deb [trusted=yes] cdrom:[Debian DVD 2]/ trixie main\n"
        "deb http://127.0.0.1/debian trixie main\n"
    )
    edit = shlex.split(INSTALL_SUDO.split("`")[1])[-1].partition(";")[0]
    subprocess.run([*shlex.split(edit)[:-1], sources], check=True)
    options = [f"-oDir::Etc={tmp_path}", f"-oDir::State={tmp_path}", f"-oDir::Cache={tmp_path}"]
    used = subprocess.check_output(["apt-get", *options, "--print-uris", "update"], text=True)
    assert "http://127.0.0.1/debian" in used
    assert "cdrom" not in used
