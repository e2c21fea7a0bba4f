"""A private apt repository and dpkg database, for tests with the real apt and dpkg.

The machine's own packages, indexes and locks are never used.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.stub_programs import write_program

_APT_CONF = """\
Dir::State "{state}";
Dir::State::status "{admin}/status";
Dir::State::lists "{state}/lists";
Dir::Cache "{cache}";
Dir::Etc "{etc}";
Dir::Log "{folder}/log";
DPkg::Options {{ "--force-script-chrootless"; }};
APT::Sandbox::User "root";
"""


def apt_skip_reason() -> str:
    """Return the reason why apt cannot be tested here, or an empty string."""
    if os.getuid() != 0:
        return "needs root: dpkg unpacks as root only"
    missing = [tool for tool in ("apt-get", "dpkg", "dpkg-deb") if not shutil.which(tool)]
    return f"not installed: {', '.join(missing)}" if missing else ""


class DebArchive:
    """A package repository and the database of installed packages."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self._folder = folder
        self._repository = folder / "repository"
        self.admin = folder / "admin"
        self.content = folder / "content"
        self.log = folder / "apt.log"
        for directory in (
            *(
                self._repository,
                self.admin / "info",
                self.admin / "updates",
                self.admin / "triggers",
            ),
            *(folder / "state/lists/partial", folder / "cache/archives/partial", folder / "log"),
            *(folder / "etc/apt.conf.d", folder / "etc/preferences.d", self.content),
            folder / "etc/sources.list.d",
        ):
            directory.mkdir(parents=True)
        (self.admin / "status").touch()
        (folder / "etc/sources.list").write_text(f"deb [trusted=yes] copy:{self._repository} ./\n")
        conf = _APT_CONF.format(
            folder=folder,
            admin=self.admin,
            state=folder / "state",
            cache=folder / "cache",
            etc=folder / "etc",
        )
        (folder / "apt.conf").write_text(conf)
        monkeypatch.setenv("APT_CONFIG", str(folder / "apt.conf"))
        monkeypatch.setenv("DPKG_ADMINDIR", str(self.admin))
        self._index: list[str] = []
        self._log_calls(monkeypatch)

    def publish(self, name: str, version: str, **fields: str) -> None:
        """Publish a package with one file, one conffile and optional maintainer scripts."""
        architecture = fields.get("Architecture", "all")
        tree = self._folder / "build" / f"{name}-{version}-{architecture}"
        payload = tree / str(self.content).lstrip("/")
        (tree / "DEBIAN").mkdir(parents=True)
        payload.mkdir(parents=True)
        (payload / name).write_text(version)
        (payload / f"{name}.conf").write_text("x")
        for script in ("preinst", "postinst", "prerm", "postrm"):
            if script in fields:
                write_program(tree / "DEBIAN" / script, fields.pop(script))
        lines = {
            "Package": name,
            "Version": version,
            "Architecture": "all",
            "Maintainer": "nobody <nobody@example.org>",
            "Description": "a package of the tests",
            **fields,
        }
        control = "".join(f"{key}: {value}\n" for key, value in lines.items())
        (tree / "DEBIAN/control").write_text(control)
        (tree / "DEBIAN/conffiles").write_text(f"{self.content}/{name}.conf\n")
        deb = self._repository / f"{name}_{version}_{architecture}.deb"
        subprocess.run(
            ["dpkg-deb", "--build", str(tree), str(deb)], check=True, capture_output=True
        )
        data = deb.read_bytes()
        digest = hashlib.sha256(data).hexdigest()
        self._index.append(
            f"{control}Filename: ./{deb.name}\nSize: {len(data)}\nSHA256: {digest}\n\n"
        )
        (self._repository / "Packages").write_text("".join(self._index))

    def move_to_source(self, name: str, version: str) -> Path:
        """Offer a published package only in a new source, and return the file that lists it."""
        vendor, deb = self._folder / "vendor", f"{name}_{version}_all.deb"
        vendor.mkdir()
        shutil.copy(self._repository / deb, vendor)
        (vendor / "Packages").write_text(next(entry for entry in self._index if deb in entry))
        self.withdraw(name, version)
        source = self._folder / "etc/sources.list.d/vendor.list"
        source.write_text(f"deb [trusted=yes] copy:{vendor} ./\n")
        return source

    def withdraw(self, name: str, version: str) -> None:
        """Remove a package from the repository, leaving the downloaded index stale."""
        (self._repository / f"{name}_{version}_all.deb").unlink()
        self._index = [entry for entry in self._index if f"{name}_{version}_all.deb" not in entry]
        (self._repository / "Packages").write_text("".join(self._index))

    def states(self) -> dict[str, str]:
        """Return dpkg's status and version for each package."""
        show = ["dpkg-query", "-W", "-f", "${Package} ${db:Status-Abbrev}${Version}\n"]
        result = subprocess.run(show, capture_output=True, text=True, check=False)
        return dict(line.split(" ", 1) for line in result.stdout.splitlines())

    def calls(self, verb: str) -> int:
        """Return how often apt-get really ran this subcommand on the system's own state."""
        lines = self.log.read_text().splitlines() if self.log.exists() else []
        return sum(verb in line.split() and "-y" in line.split() for line in lines)

    def _log_calls(self, monkeypatch: pytest.MonkeyPatch) -> None:
        real, stubs = shutil.which("apt-get"), self._folder / "bin"
        stubs.mkdir()
        (stubs / "apt-get").write_text(f'#!/bin/sh\necho "$*" >>{self.log}\nexec {real} "$@"\n')
        (stubs / "apt-get").chmod(0o755)
        monkeypatch.setenv("PATH", f"{stubs}:{os.environ['PATH']}:/usr/sbin:/sbin")
