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
