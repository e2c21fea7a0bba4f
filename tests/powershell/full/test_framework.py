"""The expensive tests of ``../test_framework.py``."""

import subprocess

import pytest

from tests.powershell.test_framework import CSHARP_FAULTS, MEMBER_FAULTS, add_type, shipped_scripts
from tests.powershell.test_framework import analysed as analysed
from tests.powershell.test_framework import pytestmark as pytestmark
from tests.support.labs import require_lab


def compiler_errors(source, folder):
    """Compile as Add-Type does in 5.1: with three assemblies, and with warnings as errors."""
    lab = require_lab("mono")
    (folder / "source.cs").write_text(source)
    compiler = [lab / "usr/bin/mono-sgen", lab / "usr/lib/mono/4.5/mcs.exe"]
    options = ["-langversion:5", "-warnaserror", "-target:library", "-noconfig", "-nostdlib"]
    options += [f"-r:{lab}/reference/{name}.dll" for name in ("mscorlib", "System", "System.Core")]
    result = subprocess.run(
        [*compiler, *options, folder / "source.cs"],
        env={"MONO_CFG_DIR": str(lab / "etc")},
        capture_output=True,
        text=True,
        check=False,
    )
    return f"exit code {result.returncode}: {result.stderr}" if result.returncode else ""


def test_embedded_csharp_compiles_as_version_5(analysed, tmp_path):
    for name, script in shipped_scripts().items():
        sources = analysed[name]["csharp"]
        assert len(sources) == script.count("-TypeDefinition") + script.count("-MemberDefinition")
        for source in sources:
            assert compiler_errors(source, tmp_path) == "", name


@pytest.mark.parametrize(("script", "problem"), MEMBER_FAULTS.items())
def test_newer_member_is_found(analysed, script, problem):
    assert analysed[script]["problems"] == [f"line 1: {problem}"]


@pytest.mark.parametrize(("members", "code"), CSHARP_FAULTS.items())
def test_newer_csharp_is_found(analysed, tmp_path, members, code):
    (source,) = analysed[add_type(members)]["csharp"]
    assert code in compiler_errors(source, tmp_path)
