"""A private dnf repository and rpm database, for tests with the real dnf and rpm."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.stub_programs import write_program

_TOOLS = "sh awk cat date grep head mkdir mktemp mv rm sleep sync tail tee chmod stat id cp ls wc"
_RELATIONS = {"Depends": "Requires", "Replaces": "Obsoletes"}


class RpmArchive:
    """The counterpart of ``DebArchive``. It hides apt from PATH."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        real = {name: shutil.which(name) for name in ("dnf", "rpm", "rpmbuild", "createrepo_c")}
        if not all(real.values()):
            pytest.skip("needs dnf, rpm and createrepo-c")
        self._real, self._folder = real, folder
        self._repository, programs = folder / "repository", folder / "bin"
        self._repository.mkdir()
        config = folder / "dnf.conf"
        config.write_text(
            "[main]\nplugins=0\nreposdir=\n"
            f"[lab]\nbaseurl={self._repository.as_uri()}\ngpgcheck=0\nmetadata_expire=0\n"
        )
        root = folder / "root"
        dnf = f"{real['dnf']} --config {config} --installroot {root} --releasever 1"
        (folder / ".rpmmacros").write_text("%_dbpath /var/lib/rpm\n")  # Debian's is in the home
        for name, command in (("dnf", dnf), ("rpm", f"{real['rpm']} --root {root}")):
            write_program(programs / name, f'HOME={folder} exec {command} "$@"')
        for tool in _TOOLS.split():
            (programs / tool).symlink_to(shutil.which(tool))
        monkeypatch.setenv("PATH", str(programs))

    def publish(self, name: str, version: str, **fields: str) -> None:
        """Publish an empty package. The fields have Debian's names."""
        spec = self._folder / "package.spec"
        lines = {"Name": name, "Version": version, "Release": "1", "BuildArch": "noarch"}
        lines |= {"Summary": "test", "License": "none"}
        lines |= {_RELATIONS.get(key, key): value for key, value in fields.items()}
        header = "".join(f"{key}: {value}\n" for key, value in lines.items())
        spec.write_text(f"{header}%description\n%files\n")
        folders = (f"-D_topdir {self._folder}/build", f"-D_rpmdir {self._repository}")
        self._run(self._real["rpmbuild"], "-bb", *folders, spec)
        self._run(self._real["createrepo_c"], "--no-database", self._repository)

    def states(self) -> dict[str, str]:
        """Return the installed packages in the format of ``DebArchive``."""
        listing = self._run(self._folder / "bin/rpm", "-qa", "--qf", "%{NAME} ii %{VERSION}\n")
        return dict(line.split(" ", 1) for line in listing.splitlines())

    def _run(self, *command: object) -> str:
        environment = {"PATH": "/usr/bin:/bin", "HOME": str(self._folder)}
        result = subprocess.run(
            command, capture_output=True, text=True, check=False, env=environment
        )
        assert result.returncode == 0, result.stderr
        return result.stdout
