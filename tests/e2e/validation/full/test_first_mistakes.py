"""The expensive tests of ``../test_first_mistakes.py``."""

import pytest
import yaml

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.errors import ConfigError
from tests.e2e.validation.test_first_mistakes import KIOSK, LOBBY
from tests.e2e.validation.test_first_mistakes import validate as validate


@pytest.mark.parametrize("url", ["http://site/index.html", "intranet/index.html", "{}/site"])
def test_server_or_full_path_is_no_mistake(validate, tmp_path, url):
    assert validate(KIOSK | {"with": {"url": url.format(tmp_path)}}) == ""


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
