"""Each keyword and setting of the installed Ansible has a class in ``classification.yml``."""

import json
import os
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml

from preflight_ansible import together
from preflight_ansible.job import Job
from tests.support.ansible_site import PROGRAMS
from tests.support.labs import require_lab

CLASSES = yaml.safe_load(Path(__file__).with_name("classification.yml").read_text())
versions = pytest.mark.parametrize("version", ["installed", "oldest", "newest"])


def names(kind, *classes):
    reasons = [CLASSES[kind][name] for name in classes or CLASSES[kind]]
    return [name for reason in reasons for text in reason.values() for name in text.split()]


def ask(version, program, *arguments):
    folder = PROGRAMS if version == "installed" else require_lab("ansible") / version / "bin"
    if not (folder / program).exists():
        pytest.skip("ansible-core is not installed")
    return subprocess.run(
        [folder / program, *arguments],
        env={**os.environ, "LC_ALL": "C.UTF-8", "PYTHONWARNINGS": ""},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=True,
    ).stdout


@pytest.mark.full_except("installed")
@versions
def test_each_keyword_is_classified(version):
    keywords = json.loads(ask(version, "ansible-doc", "-t", "keyword", "--list", "--json"))
    assert "serial" in keywords
    assert keywords.keys() - set(names("keywords")) == set()
    assert together.KEYWORDS.keys() <= set(names("keywords", "refused"))


@pytest.mark.full_except("installed")
@versions
def test_each_setting_is_classified_and_no_other_is_overridden(version, monkeypatch, tmp_path):
    settings = yaml.safe_load(ask(version, "ansible-config", "list"))
    settings.pop("PLUGINS", None)
    assert settings.keys() - set(names("settings")) == set()

    for name in [name for name in os.environ if name.startswith("ANSIBLE_")]:
        monkeypatch.delenv(name)
    job = SimpleNamespace(settings=SimpleNamespace(transport="local"))
    ours = {name for name in Job.environment(job, tmp_path, tmp_path) if "ANSIBLE_" in name}
    variables = {
        name: {each["name"] for each in setting.get("env") or ()}
        for name, setting in settings.items()
    }
    overridden = {name for name in variables if variables[name] & ours}
    by_other_means = {"DEFAULT_HOST_LIST", "DEFAULT_INTERNAL_POLL_INTERVAL"}
    assert overridden | by_other_means == set(names("settings", "overridden"))
    assert ours <= set().union(*variables.values())  # so none belongs to a plugin, as remote_tmp


@pytest.mark.parametrize("kind", CLASSES)
def test_no_name_has_two_classes(kind):
    assert len(names(kind)) == len(set(names(kind)))
