"""Tasks with ``on_change`` run after a change, including one made by an earlier run."""

from __future__ import annotations

from pathlib import Path

from tests.support.site import Site, sh

CONFIGURE = {"name": "conf", "file": {"dest": "conf", "content": "{{ word | default('hi') }}"}}
RESTART = sh("echo restarted >>log") | {"name": "restart", "on_change": "conf", "tags": "late"}
NOT_RUN = "on_change_not_run"


def test_waves_do_not_warn_of_a_handler_whose_condition_is_false(tmp_path: Path) -> None:
    site = Site(tmp_path)
    site.playbook(CONFIGURE, RESTART | {"when": "wanted"}, vars={"wanted": False})
    options = ("--skip-tags", "late", "--waves", "1")
    assert NOT_RUN not in site.apply(*options)
    assert "soak may not test" in site.apply(*options, "-e", "wanted=true")
