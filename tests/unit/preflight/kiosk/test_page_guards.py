"""A page that would never appear is refused."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from preflight import builtin_actions
from preflight.engine.preparation import prepare
from preflight.engine.validation import all_warnings
from preflight.request import Request
from tests.support.site import Site

LOOK = Path(builtin_actions.__file__).parent / "linux-kiosk/steps/look.sh"


def browser(url, **keys):
    return {"uses": "preflight/linux-browser", "with": {"url": url}, **keys}


@pytest.mark.parametrize(
    ("second", "is_refused"),
    [
        (browser("right"), True),
        (browser("left"), False),
        (browser("right", when="target.name == 'b'"), False),
        (browser("right", ignore_warnings=["browser_replaced"]), False),
    ],
)
def test_second_browser_is_refused_where_it_replaces_the_first(tmp_path, second, is_refused):
    site = Site(tmp_path)
    site.write("preflight.yml", "inventory: {hosts: [{name: a, transport: local}]}")
    site.playbook(browser("left"), second)
    prepared = prepare(Request(playbook=tmp_path / "site.yml"))
    errors = prepared.warning_policy.refusal([], all_warnings(prepared)).problems
    assert any("browser_replaced" in str(error) for error in errors) is is_refused


@pytest.mark.skipif(sys.platform != "linux", reason="the script is for Linux kiosks")
@pytest.mark.parametrize(
    ("page", "is_refused"),
    [
        ('<script type="module" crossorigin src="./assets/index.js"></script>', True),
        ("<!-- a --><SCRIPT\n src=a.js\n type=module></SCRIPT><!-- b -->", True),
        ('<script type="module">show()</script><script src="classic.js"></script>', False),
        ("<script type='module' src='https://example.org/a.js'></script>", False),
        ('<!--\n<script type="module" src="old.js"></script>\n-->', False),
    ],
)
def test_page_file_that_loads_a_module_is_refused(tmp_path, page, is_refused):
    (tmp_path / "index.html").write_text(page)
    script = LOOK.read_text()
    page_test = script[script.index("has_module_file()") : script.index('id -g "$ACCOUNT" 2>')]
    env = {**os.environ, "PAGE_FILE": str(tmp_path / "index.html"), "PREFLIGHT_GUARDS": "any"}
    result = subprocess.run(["sh", "-c", page_test], env=env, capture_output=True, text=True)
    assert result.stderr.startswith("preflight-missing: kiosk_page_needs_server:") is is_refused
