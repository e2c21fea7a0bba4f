"""A newcomer's first mistakes are answered with their fix."""

import pytest
import yaml

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.engine.preparation import prepare
from preflight.engine.validation import all_errors, all_warnings
from preflight.errors import ConfigError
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


@pytest.mark.parametrize("url", ["site/index.html", "./site/index.html?lang=de", "site"])
def test_own_page_as_url_names_site_folder(validate, url):
    assert "replace url with site_folder" in validate(KIOSK | {"with": {"url": url}})


@pytest.mark.parametrize("url", ["http://site/index.html", "intranet/index.html", "{}/site"])
def test_server_or_full_path_is_no_mistake(validate, tmp_path, url):
    assert validate(KIOSK | {"with": {"url": url.format(tmp_path)}}) == ""


def test_missing_folder_is_named_before_the_first_machine(validate):
    right, wrong = (KIOSK | {"with": {"site_folder": name}} for name in ("site", "webiste"))
    assert "'webiste/index.html' was not found" in validate(wrong, host=PLACEHOLDER)
    assert "missing_source" not in validate(right, host=PLACEHOLDER)
    assert "webiste" not in validate(wrong, host=PLACEHOLDER, targets=("here",))


def test_each_input_beside_with_is_told_its_place(validate):
    inputs = yaml.safe_load((BUILTIN_FOLDERS[0] / "linux-kiosk/action.yml").read_text())["inputs"]
    with pytest.raises(ConfigError) as caught:
        validate(KIOSK | {name: each.get("default") for name, each in inputs.items()})
    hints = [problem.message.rpartition(", ")[2] for problem in caught.value.problems]
    assert hints == ["indent it under 'with'"] * len(inputs)


@pytest.mark.parametrize(
    ("task", "host", "fix"),
    [
        ({"uses": "linux-kiosk"}, {}, "did you mean 'preflight/linux-kiosk'?"),
        ({"with": {"timezone": "UTC"}}, {}, "- timezone: {name: …}"),
        ({"wiht": {}}, {}, "did you mean 'with'?"),
        ({"become_password": "secret:sudo"}, {}, "under the machine's 'vars'"),
        ({}, {"become_password": "secret:sudo"}, "under the 'vars' of a host"),
    ],
)
def test_error_has_the_fix(validate, task, host, fix):
    with pytest.raises(ConfigError) as caught:
        validate(KIOSK | task, host=LOBBY | host)
    (problem,) = caught.value.problems
    assert fix in problem.message
