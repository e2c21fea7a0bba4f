"""A newcomer's first mistakes are answered with their fix."""

import pytest
import yaml

from preflight.engine.preparation import prepare
from preflight.engine.validation import all_errors, all_warnings
from preflight.request import Request

KIOSK = {"uses": "preflight/linux-kiosk"}
LOBBY = {"name": "lobby", "address": "127.0.0.1"}
PLACEHOLDER = {"name": "here", "transport": "local", "placeholder": True}


@pytest.fixture
def validate(tmp_path):
    """Return the warnings. Even a project that makes missing_source an error is not refused."""
    (tmp_path / "site").mkdir()
    (tmp_path / "site/index.html").touch()

    def validate(*tasks, host=LOBBY, targets=()):
        levels = {"missing_source": "error", "kiosk_url_is_file": "warn"}
        config = {"inventory": {"hosts": [host]}, "warnings": levels}
        (tmp_path / "preflight.yml").write_text(yaml.safe_dump(config))
        (tmp_path / "site.yml").write_text(yaml.safe_dump({"become": True, "tasks": tasks}))
        prepared = prepare(Request(playbook=tmp_path / "site.yml", targets=targets))
        warnings = all_warnings(prepared)
        assert not prepared.warning_policy.refusal(all_errors(prepared), warnings).problems
        return "\n".join(warning.labelled for warning in warnings)

    return validate


@pytest.mark.full_except("site/index.html")
@pytest.mark.parametrize("url", ["site/index.html", "./site/index.html?lang=de", "site"])
def test_own_page_as_url_names_site_folder(validate, url):
    assert "replace url with site_folder" in validate(KIOSK | {"with": {"url": url}})


def test_missing_folder_is_named_before_the_first_machine(validate):
    right, wrong = (KIOSK | {"with": {"site_folder": name}} for name in ("site", "webiste"))
    assert "'webiste/index.html' was not found" in validate(wrong, host=PLACEHOLDER)
    assert "missing_source" not in validate(right, host=PLACEHOLDER)
    assert "webiste" not in validate(wrong, host=PLACEHOLDER, targets=("here",))
