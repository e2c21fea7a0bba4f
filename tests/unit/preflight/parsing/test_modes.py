"""Symbolic modes, compared with chmod and with Ansible."""

import os
import random
import re
import stat
import subprocess
import sys
from types import SimpleNamespace

import pytest

from preflight.parsing.modes import RelativeMode, known_mode, parse_mode
from tests.support.site import Site

pytestmark = pytest.mark.tier("ci")

STARTS = (0, 0o7777, 0o644, 0o755, 0o010, 0o6600)
EVERYDAY = ["+x", "a+x", "u+x", "g+w", "go-w", "+w", "-w", "u=rwX,g=rX,o=", "u+rwx,g-w", "a-x+X"]


def generated_modes(count):
    chance = random.Random(1)

    def clause():
        who = chance.choice(["", "a", "a", "u", "g", "o", "ug", "go", "ugo"])
        letters = "rwxXst" if who else "rwxst"  # Ansible and chmod disagree on a bare X
        edits = (
            chance.choice("===+-") + "".join(chance.sample(letters, chance.randint(0, 3)))
            for _ in range(chance.choice([1, 1, 2]))
        )
        return who + "".join(edits)

    return [",".join(clause() for _ in range(chance.randint(1, 4))) for _ in range(count)]


def result(text, start, is_folder=False):
    mode = parse_mode(text, is_folder=is_folder)
    return mode.applied_to(start) if isinstance(mode, RelativeMode) else mode


def is_accepted(text, is_folder):
    try:
        parse_mode(text, is_folder=is_folder)
    except ValueError:
        return False
    return True


@pytest.fixture
def usual_umask():
    former = os.umask(0o022)
    yield
    os.umask(former)


@pytest.mark.skipif(sys.platform == "win32", reason="Ansible needs POSIX")
@pytest.mark.parametrize("kind", [stat.S_IFREG, stat.S_IFDIR])
def test_a_mode_gives_what_ansible_gives(kind, usual_umask):
    module = pytest.importorskip("ansible.module_utils.basic").AnsibleModule
    is_folder = kind == stat.S_IFDIR

    def ansible(text, start):
        return module._symbolic_mode_to_octal(SimpleNamespace(st_mode=kind | start), text)

    for text in EVERYDAY + generated_modes(300):
        expected = [ansible(text, start) for start in STARTS]
        if is_accepted(text, is_folder):
            assert [result(text, start, is_folder) for start in STARTS] == expected, text
        else:
            assert [ansible(text, once) for once in expected] != expected, text


@pytest.mark.skipif(sys.platform != "linux", reason="needs GNU chmod")
@pytest.mark.parametrize("is_folder", [False, True])
def test_a_mode_gives_what_chmod_gives_once_and_twice(tmp_path, is_folder, usual_umask):
    paths = {tmp_path / str(start): start for start in STARTS}
    for path in paths:
        path.mkdir() if is_folder else path.touch()
    compared = 0o1777 if is_folder else 0o7777  # GNU's = spares a directory's setuid and setgid
    for text in ["+X", "a+rX", *EVERYDAY, *generated_modes(100)]:
        if not is_accepted(text, is_folder):
            continue
        for path, start in paths.items():
            path.chmod(start)
        subprocess.run(["chmod", "--", text, *paths], check=True)
        for path, start in paths.items():
            ours = result(text, start, is_folder)
            assert ours & compared == path.stat().st_mode & compared, (text, oct(start))
            assert result(text, ours, is_folder) == ours
            path.chmod(0o700)


@pytest.mark.tier("quick")
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a+X,u+x", "could change the file again in a second run"),
        ("u=rw,g=u,o=", "must be a symbolic mode such as u=rw,go=r, or an octal mode"),
        ("u=rw,", "must be a symbolic mode"),
    ],
)
def test_other_modes_are_refused(text, message):
    with pytest.raises(ValueError, match=re.escape(message)):
        parse_mode(text)
    assert known_mode(text) is None


@pytest.mark.tier("full")
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX modes")
def test_modules_take_symbolic_modes(tmp_path):
    site = Site(tmp_path)
    site.write("films/a", "film")
    site.playbook(
        {"directory": {"path": "folder", "mode": "u=rwX,g=rX,o="}},
        {"file": {"dest": "file", "content": "x", "mode": "u=rw,g=r,o="}},
        {"sync": {"src": "films", "dest": str(tmp_path / "copy"), "mode": "u=rwx,go=x"}},
    )
    site.run("validate", "site.yml", "--strict")
    site.apply()
    modes = [
        stat.S_IMODE((tmp_path / name).stat().st_mode) for name in ("folder", "file", "copy/a")
    ]
    assert modes == [0o750, 0o640, 0o711]
    site.run("check", "site.yml", "--exit-code")

    site.edit("site.yml", "u=rwx,go=x", "g+r")
    site.apply()
    assert stat.S_IMODE((tmp_path / "copy/a").stat().st_mode) == 0o751  # as chmod would leave it
    site.playbook(*({"file": {"dest": "/a", "mode": mode}} for mode in ("0755", "u+x", "g+w")))
    site.run("validate", "site.yml", "--strict")
    site.edit("site.yml", "0755", "0644")
    assert "both set the 'mode'" in site.run("validate", "site.yml", "--strict", code=2)
    site.playbook({"directory": {"path": "/a", "mode": "u=rwx,go=r"}})
    assert 'write "0755"' in site.run("validate", "site.yml", "--strict", code=2)
