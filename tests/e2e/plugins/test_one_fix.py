"""A plugin's failure names one fix."""

import pytest

from tests.support.probe_plugin import probe, run, write

SPEAKS = (
    "import preflight_sdk.protocol as p; "
    "p.MIN_PROTOCOL_VERSION = p.PROTOCOL_VERSION = p.LATER_VERSION = {}"
)
DEBUG = "remove it, or debug with preflight plugin run NAME"


@pytest.mark.parametrize(
    ("declarations", "check", "fix"),
    [
        (SPEAKS.format(9), None, "preflight is older than the plugin: upgrade preflight"),
        (SPEAKS.format(1), None, "the plugin is older than preflight: rebuild it"),
        ("", "(breakpoint(), kind(int))", DEBUG),
        ("breakpoint()", None, DEBUG),
    ],
    ids=["newer", "older", "breakpoint in check", "breakpoint at import"],
)
def test_a_failure_names_one_fix(tmp_path, declarations, check, fix):
    settings = "settings: {init_timeout: 3s}" if "breakpoint" in declarations else "{}"
    (tmp_path / "preflight.yml").write_text(settings)
    write(tmp_path, probe(check), declarations=declarations)
    outcome = run(tmp_path)
    assert outcome.code == 1
    assert fix in outcome.out
    for other in ("upgrade preflight", "rebuild", "flush each response"):
        assert (other in outcome.out) == (other in fix)
