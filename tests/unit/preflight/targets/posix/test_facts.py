"""Hardware facts from DMI on a PC and from the device tree on a board."""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path

import pytest

from preflight.events import TargetInfo
from preflight.targets.posix.facts import FACTS, PROBE, parse_facts, parse_probe, probe_for

PC = {"dmi/sys_vendor": "Contoso\n", "dmi/product_name": "Player 3 \n"}
BOARD = {"tree/model": "Board 4 Model B\0", "tree/serial-number": "10000000abc\0"}


@pytest.mark.parametrize(
    ("files", "machine"),
    [
        (PC, {"vendor": "Contoso", "model": "Player 3", "serial": ""}),
        (BOARD, {"vendor": "", "model": "Board 4 Model B", "serial": "10000000abc"}),
        ({}, {"vendor": "", "model": "", "serial": ""}),
    ],
)
def test_vendor_model_and_serial_are_read(
    tmp_path: Path, files: dict[str, str], machine: dict[str, str]
) -> None:
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text, encoding="ascii")
    script = FACTS.replace("/sys/class/dmi/id", f"{tmp_path}/dmi")
    script = script.replace("/proc/device-tree", f"{tmp_path}/tree")
    ran = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True)
    assert parse_facts(TargetInfo(), ran.stdout)["machine"] == machine
    assert not ran.stderr


def test_disk_without_sizes_is_skipped():
    facts = parse_facts(TargetInfo(), "disk=- - - /media/stick\ndisk=2097152 0 2097152 /\n")
    assert facts["disks"] == [{"path": "/", "total_gb": 2, "used_gb": 0, "free_gb": 2}]


@pytest.mark.parametrize(
    ("release", "codename"), [('VERSION_CODENAME="bookworm"\n', "bookworm"), ("ID=fedora\n", "")]
)
def test_codename_is_read(tmp_path: Path, release: str, codename: str) -> None:
    (tmp_path / "os-release").write_text(release, encoding="ascii")
    script = FACTS.replace("/etc/os-release", f"{tmp_path}/os-release")
    ran = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True)
    assert parse_facts(TargetInfo(), ran.stdout)["os"]["codename"] == codename


@pytest.mark.parametrize(
    ("cmdline", "upper", "warns"),
    [
        ("overlayroot=tmpfs quiet", "tmpfs-root /media/root-rw tmpfs rw 0 0", True),
        ("quiet", "/dev/sda2 /media/root-rw ext4 rw 0 0", False),
        ("quiet boot=overlay", "", True),
        ("systemd.volatile=overlay", "", True),
        ("quiet", "", False),
    ],
)
def test_only_an_overlay_in_memory_draws_a_warning(
    tmp_path: Path, cmdline: str, upper: str, warns: bool
) -> None:
    (tmp_path / "cmdline").write_text(f"{cmdline}\n", encoding="ascii")
    (tmp_path / "mounts").write_text(f"overlay / overlay rw 0 0\n{upper}\n", encoding="ascii")
    script = PROBE.replace("-d /media/root-rw", "-d /")
    for name in ("cmdline", "mounts"):
        script = script.replace(f"/proc/{name}", f"{tmp_path}/{name}")
    ran = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True)
    assert bool(parse_probe(ran.stdout).warnings("kiosk")) == warns


@pytest.mark.parametrize("shell", ["sh", "bash"])
@pytest.mark.parametrize(
    ("release", "name"),
    [
        ("ID=fedora\necho uid=7\n", "fedora"),
        ('ID="fedora\n', ""),
        ("exit 1\nID_LIKE=suse\nID='sles' # a comment\n", "sles"),
        ('ID=linux\nID="opensuse-leap"', "opensuse-leap"),
    ],
)
def test_probe_survives_any_release_file(tmp_path: Path, shell: str, release: str, name: str):
    (tmp_path / "os-release").write_text(release, encoding="ascii")
    script = PROBE.replace("/etc/os-release", f"{tmp_path}/os-release")
    ran = subprocess.run([shell, "-c", script], capture_output=True, text=True, check=True)
    probe = parse_probe(ran.stdout)
    assert (probe.info.name, probe.account.uid) == (name, os.getuid())


@pytest.mark.parametrize("shell", ["sh", "bash"])
def test_probe_leaves_the_variables_of_the_work_shell_alone(shell: str):
    """A login may export any name, and the user's commands must get its value."""
    listing = "set; echo arguments=$#"
    script = f"{listing}; echo probe:\n{{ {probe_for('a', 'a.json')}\n}} >/dev/null\n{listing}"
    ran = subprocess.run([shell], input=script, capture_output=True, text=True, check=True)
    before, after = (set(re.findall(r"(?m)^\w+=.*", part)) for part in ran.stdout.split("probe:\n"))
    assert "arguments=0" in after
    changed = {line.partition("=")[0] for line in before ^ after}
    assert {name for name in changed if not name.startswith("pf_")} <= {"_", "PIPESTATUS"}
