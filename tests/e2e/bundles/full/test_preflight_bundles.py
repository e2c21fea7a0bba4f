"""The expensive tests of ``../test_preflight_bundles.py``."""

import pytest

from preflight.bundles.unpacking import open_bundle
from preflight.plan.offline import OfflineRenderer
from tests.e2e.bundles.test_preflight_bundles import logs, task, write_bundle
from tests.support.command import preflight


@pytest.mark.parametrize(("given", "protocol"), [("", "tcp"), (None, "tcp"), ("udp", "udp")])
@pytest.mark.parametrize("template", ["{{ vars.protocol }}", "{{ true ? vars.protocol : 'any' }}"])
def test_empty_template_does_not_open_every_protocol(tmp_path, template, given, protocol):
    rule = task("A", "firewall_rule", {"name": "A", "protocol": template})
    bundle = open_bundle(write_bundle(tmp_path, [rule]), tmp_path / "state", [], None)
    (spec,) = bundle.playbook.tasks
    renderer = OfflineRenderer({"protocol": given}, {})
    (scope,) = renderer.each_item(spec)
    assert renderer.value(spec.params["protocol"], scope).value == protocol


def test_bundles_of_two_playbooks_keep_separate_state(tmp_path):
    def apply(name, *tasks):
        bundle = write_bundle(tmp_path, tasks, name=name)
        result = preflight(tmp_path, "apply", "--bundle", str(bundle))
        assert result.code == 0, result
        return result.out + result.err

    def folder(name):
        return task(name, "directory", {"path": str(tmp_path / name)})

    apply("base", folder("A"))
    assert "task_removed" not in apply("show", folder("B"))
    assert "task_removed" in apply("base", folder("C"))


def test_jinja_tags_and_the_tags_always_and_never_are_nothing_special(tmp_path):
    text = "a {# keep #} {% if user %}b{% endif %}"
    scope = {"Vars": {"page": text}}
    page = task("Page", "file", {"dest": "page", "content": text + "{{ vars.page }}"}, Scope=scope)
    tagged = [logs(name) | {"Tags": [tag]} for name, tag in [("N", "never"), ("A", "always")]]
    bundle = str(write_bundle(tmp_path, [page, *tagged, logs("C") | {"Tags": ["c"]}]))
    for flags in ([], ["--tags", "c"]):
        result = preflight(tmp_path, "apply", "--bundle", bundle, *flags)
        assert result.code == 0, result.err
    assert (tmp_path / "page").read_text() == text * 2
    assert (tmp_path / "order").read_text() == "NACC"
