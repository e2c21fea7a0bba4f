"""The expensive tests of ``../test_warnings.py``."""

import json
from xml.etree import ElementTree

import pytest

from tests.e2e.cli.test_warnings import _SHARED, _STATIC
from tests.e2e.cli.test_warnings import project as project
from tests.support.command import preflight


@pytest.mark.parametrize("flags", [[], ["-q"]])
def test_text(project, flags):
    code, out, _ = preflight(project, "check", "site.yml", *flags)
    assert [out.count(text) for text in (*_STATIC, _SHARED)] == [1, 1, 1], out
    [shared] = [line for line in out.splitlines() if _SHARED in line]
    assert ("pc1" in shared, "pc2" in shared) == (True, True)
    assert out.endswith(f"; 3 warnings; exit {code}\n")


def test_junit(project):
    out = preflight(project, "check", "site.yml", "--output", "junit").out
    assert [out.count(text) for text in (*_STATIC, _SHARED)] == [1, 1, 1], out
    suite = ElementTree.fromstring(out)[-1]
    assert [suite.get(name) for name in ("tests", "failures", "errors")] == ["3", "0", "0"]


def test_validate_fails_on_warnings_only_if_strict(project):
    lenient = preflight(project, "validate", "site.yml")
    assert (lenient.code, lenient.out.endswith("; 2 warnings\n")) == (0, True)
    strict = preflight(project, "validate", "--strict", "site.yml", "clean.yml")
    assert (strict.code, strict.err) == (2, lenient.err.replace("warning: ", ""))
    assert ("site.yml: ok" in strict.out, "clean.yml: ok" in strict.out) == (False, True)
    report = preflight(project, "validate", "--strict", "site.yml", "--output", "json").out
    assert [error["line"] for error in json.loads(report)["errors"]] == [2, 3]
    assert preflight(project, "validate", "--strict", "clean.yml", "preflight.yml").code == 0
