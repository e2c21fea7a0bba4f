"""A variable with a plugin's password has the value that was given last, and is never stored."""

from zipfile import ZipFile

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import write

OLD, NEW = "Wren-4417-k", "Lark-9921-q"
SCHEMA = """
    params_schema = config_schema = {"properties": {"password": {"format": "password"}}}
"""


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    project = tmp_path / "project"
    project.mkdir()
    (project / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    return project


def saving(folder, password="{{ pw }}", name="page"):
    """Return a task that writes its password into a file beside the project."""
    apply = f"handle.put_file('{folder.parent / name}', args['password'].encode()) or ApplyResult()"
    return {"name": name, "module": "probe", "params": {"password": password, "apply": apply}}


def giving(folder, flag, value):
    if flag == "-e":
        return flag, f"pw={value}"
    file = folder.parent / f"{len(list(folder.parent.iterdir()))}.txt"
    file.write_text(f"{value}\n")
    return flag, f"pw=@{file}"


def assert_not_bundled(folder):
    (bundle,) = folder.rglob("*.zip")
    with ZipFile(bundle) as archive:
        content = b"".join(map(archive.read, archive.namelist()))
    assert (OLD.encode() in content, NEW.encode() in content) == (False, False)


@pytest.mark.parametrize("value", ["Wren{{4417k}}x", "Wren{{4417k"])
def test_a_password_that_is_no_valid_template_is_not_printed(folder, value):
    write(folder, saving(folder), declarations=SCHEMA)
    refused = preflight(folder, "check", "site.yml", "-e", f"pw={value}")
    assert (refused.code, "--secret-var pw" in refused.err) == (2, True), refused.err
    assert "Wren" not in refused.err


def test_the_password_of_a_built_in_module_is_not_staged_either(folder):
    write(folder, {"user": {"name": "guide", "password": "{{ pw }}"}})
    refused = preflight(folder, "stage", "site.yml", "-e", f"pw={OLD}")
    assert (refused.code, "plaintext_password" in refused.err) == (2, True), refused.err
    assert list(folder.rglob("*.zip")) == []

    for flags in (giving(folder, "--secret-var", OLD), ("-e", "pw={{ env.PW }}")):
        staged = preflight(folder, "stage", "site.yml", *flags)
        assert staged.code == 0, staged.err
        assert_not_bundled(folder)


def test_a_password_that_stays_out_of_the_bundle_is_staged(folder):
    passwords = "{{ pw | upper }}", "x{{ pw }}", "{{ env.DOOR }}", "{{ facts.hostname }}"
    tasks = [saving(folder, text, f"page{n}") for n, text in enumerate(passwords)]
    tasks.append({**saving(folder, "{{ other }}"), "tags": ["other"]})
    plugins = {"probe": {"config": {"password": "x{{ pw }}"}}}
    write(folder, *tasks, declarations=SCHEMA, plugins=plugins, vars={"other": NEW})
    flags = "--skip-tags", "other", *giving(folder, "--secret-var", OLD)
    staged = preflight(folder, "stage", "site.yml", *flags)
    assert staged.code == 0, staged.err
    assert_not_bundled(folder)
